package ha

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const day = 24 * time.Hour

var clockErrors = []time.Duration{2 * time.Hour, -2 * time.Hour, 40 * day, -40 * day}

// wallClock is that of a machine in virtual time, which is the true time.
type wallClock struct {
	ahead  atomic.Int64
	boots  int
	booted time.Time
	stored []byte // ClockFile
}

func (w *wallClock) set(ahead time.Duration) { w.ahead.Store(int64(ahead)) }

func (w *wallClock) now() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }

func (w *wallClock) reboot() { w.boots, w.booted = w.boots+1, time.Now() }

func (w *wallClock) read() clocks { return clocks{w.now(), fmt.Sprint(w.boots), time.Since(w.booted)} }

// open is OpenSteadyClock at that machine.
func (w *wallClock) open(t *testing.T) *SteadyClock {
	var last mark
	if w.stored == nil {
		w.reboot()
	} else {
		must(t, json.Unmarshal(w.stored, &last))
	}
	opened := time.Now()
	c := resumeClock(last, w.read(), func() (time.Time, time.Duration) { return w.now(), time.Since(opened) })
	w.stored = c.encode(w.read())
	return c
}

// lifetime returns what is left of a record by a machine's clock; 0 if it is gone.
func (w *wallClock) lifetime(s Store, group uint32, key string) (left time.Duration) {
	s.Range(group, func(r Record) bool {
		if r.Key == key {
			left = r.Expires.Sub(w.now())
		}
		return true
	})
	return left
}

func TestOnlyMeasuredDowntimeCounts(t *testing.T) {
	from := clocks{time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), "first", time.Hour}
	for _, c := range []struct {
		name, boot         string
		wall, uptime, want time.Duration
	}{
		{"a restart is measured by the uptime", "first", 40 * day, time.Hour + time.Minute, time.Minute},
		{"however long it takes", "first", -40 * day, time.Hour + 30*day, 30 * day},
		{"an earlier image of the machine makes nothing older", "first", day, time.Minute, 0},
		{"a reboot takes what the wall clock says", "second", 3 * time.Minute, time.Minute, 3 * time.Minute},
		{"but not an hour, as with a hardware clock in local time", "second", time.Hour, time.Minute, 0},
		{"nor a clock that is behind", "second", -40 * day, time.Minute, 0},
	} {
		if got := downtime(from, clocks{from.Wall.Add(c.wall), c.boot, c.uptime}); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestADelayIsNotTakenForAnotherGroupTime(t *testing.T) {
	at := func(ms int, lead time.Duration) sample { return sample{time.UnixMilli(int64(1000 + ms)), lead} }
	for _, c := range []struct {
		name       string
		last, next sample
		want       time.Duration
	}{
		{"a small difference is none", at(0, -time.Second), at(50, -time.Second), 0},
		{"the first sample counts", sample{}, at(0, -40*day), -40 * day},
		{"a later time counts at once", at(0, 0), at(50, time.Hour), time.Hour},
		{"one late sample does not", at(0, 0), at(50, -9*time.Second), 0},
		{"nor do those that waited during a pause", at(0, -9*time.Second), at(50, -8950*time.Millisecond), 0},
		{"nor one that came twice", at(0, -9*time.Second), at(0, -9*time.Second), 0},
		{"two that agree do", at(0, -time.Hour), at(50, -time.Hour+time.Millisecond), -time.Hour + time.Millisecond},
	} {
		if got := follow(0, c.last, c.next); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// Whatever the wall clock does between steps, crashes and reboots, nothing ends before it has
// aged, and everything has ended once the machine has run for its age.
func TestNothingEndsBeforeItHasAged(t *testing.T) {
	const keep = 30 * day
	type written struct{ at, stamp, expires time.Time }
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			rng, wall := rand.New(rand.NewPCG(seed, 0)), new(wallClock)
			wrong := func() { wall.set(clockErrors[rng.IntN(len(clockErrors))] * time.Duration(rng.IntN(3))) }
			wrong()
			c := wall.open(t)
			var all []written
			ended := func(w written) (record, file bool) {
				return !c.groupTime(1, wall.now()).Before(w.expires), w.stamp.Before(c.Cutoff(wall.now(), keep))
			}
			for range 60 {
				switch rng.IntN(5) {
				case 0:
					wrong()
				case 1:
					time.Sleep(time.Duration(rng.Int64N(int64(8 * day))))
				case 2:
					wall.stored = c.encode(wall.read())
					time.Sleep(time.Duration(rng.Int64N(int64(40*day))) >> rng.IntN(16))
					if wrong(); rng.IntN(2) == 0 {
						wall.reboot()
					}
					c = wall.open(t)
				default:
					c.Note(wall.now())
					all = append(all, written{time.Now(), wall.now(), c.groupTime(1, wall.now().Add(keep))})
				}
				for _, w := range all {
					if record, file := ended(w); (record || file) && time.Since(w.at) < keep-maxReboot {
						t.Fatalf("seed %d: at the age of %v, record ended: %v, file ended: %v", seed, time.Since(w.at), record, file)
					}
				}
			}
			wall.set(0)
			time.Sleep(keep + time.Minute)
			for _, w := range all {
				if record, file := ended(w); !record || !file && w.stamp.Before(wall.now().Add(-keep)) {
					t.Fatalf("seed %d: in the end, record ended: %v, file ended: %v", seed, record, file)
				}
			}
		})
	}
}

func TestAPartnersClockHoldsBackTheCutoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wall := new(wallClock)
		wall.set(40 * day) // since its first start
		c := wall.open(t)
		c.Note(time.Now())
		for i := range 2 * maxOffsets { // none of these displaces it
			time.Sleep(time.Second)
			c.Note(wall.now().Add(time.Duration(i) * time.Hour))
		}
		if got, want := c.Cutoff(wall.now(), 30*day), time.Now().Add(-30*day); !got.Equal(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestLifetimesSurviveClocksThatDiffer(t *testing.T) {
	for _, by := range clockErrors {
		t.Run(by.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, walls := newWorld(t, 1, "a", "b"), map[string]*wallClock{"a": {}, "b": {}}
				w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
				start := func(name string) {
					w.nodes[name].clock, w.nodes[name].now = walls[name].open(t), walls[name].now
					w.start(name)
				}
				walls["b"].set(by)
				start("a")
				start("b")
				w.awaitSync(1)
				ends := time.Now().Add(time.Hour)
				must(t, put(w.nodes["a"].r, 1, "k", "v", ends))
				want := func(name, after string) {
					t.Helper()
					if got := walls[name].lifetime(w.nodes[name].r, 1, "k"); (got - time.Until(ends)).Abs() > minOffset {
						t.Errorf("after %s %v is left at %s, want %v", after, got, name, time.Until(ends))
					}
				}
				for _, to := range []string{"b", "a"} {
					w.await("a handover", time.Second, func() bool { return w.handOver(1) })
					time.Sleep(time.Second)
					want(to, "a handover")
				}
				walls["a"].set(-by)
				want("a", "a step")
				walls["b"].stored = w.nodes["b"].clock.encode(walls["b"].read())
				w.kill("b", true)
				w.kill("a", true)
				walls["b"].set(2 * by)
				walls["b"].reboot()
				start("b")
				w.takeover(1, true)
				want("b", "a reboot of the standby")
				w.close()
			})
		})
	}
}

// Virtual time passes and the uptime does not: to the journal, the clock is 40 days ahead at
// each start.
func TestAJournalKeepsWhatAStartWithAWrongClockWouldEnd(t *testing.T) {
	for name, befall := range map[string]func(file string) error{
		"intact":  func(string) error { return nil },
		"lost":    os.RemoveAll,
		"damaged": func(file string) error { return os.WriteFile(file, []byte("{"), 0o600) },
		"another directory's": func(file string) error {
			return os.WriteFile(file, markFile(OpenSteadyClock("", quiet).encode(readClocks(time.Now()))), 0o600)
		},
	} {
		t.Run("its file is "+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				store := filepath.Join(dir, "store")
				later := func() Options {
					time.Sleep(40 * day)
					must(t, befall(filepath.Join(dir, ClockFile)))
					return Options{Identity: "n1", Clock: OpenSteadyClock(dir, quiet), Log: quiet}
				}
				run := func(use func(*Replicated)) {
					o := later()
					j, err := OpenJournal(store, o)
					must(t, err)
					defer o.Clock.Start()()
					r := NewReplicated(j, PairOptions{Self: "n1", Log: quiet})
					r.SetGroups([]GroupRole{{Group: 1, Epoch: 1, Role: Serving}})
					use(r)
					must(t, r.Close())
				}
				OpenSteadyClock(dir, quiet).Start()()
				run(func(r *Replicated) { must(t, put(r, 1, "k", "v", time.Now().Add(5*time.Minute))) })
				run(func(*Replicated) {})
				offline := later()
				kept, err := ReadJournal(store, offline) // as a restore does
				must(t, err)
				must(t, os.RemoveAll(store))
				must(t, WriteJournal(store, kept, offline))
				run(func(r *Replicated) {
					if time.Sleep(2*sweepEvery + time.Second); len(content(r, 1)) != 1 {
						t.Error("the record is gone before it has aged")
					}
					if time.Sleep(6 * time.Minute); len(content(r, 1)) != 0 {
						t.Error("the record has aged, and is still there")
					}
				})
			})
		})
	}
}

func TestAFlippedBitInTheStoredClockIsNoticed(t *testing.T) {
	file := markFile(OpenSteadyClock("", quiet).encode(readClocks(time.Now())))
	for i := range 8 * len(file) {
		file[i/8] ^= 1 << (i % 8)
		if got, err := readMark(file); err == nil {
			t.Fatalf("bit %d: read as %v", i, got)
		}
		file[i/8] ^= 1 << (i % 8)
	}
}
