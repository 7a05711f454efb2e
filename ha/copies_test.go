package ha

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/ha/pair"
)

// stop is an orderly shutdown.
func (w *world) stop(names ...string) {
	for _, name := range names {
		if err := w.nodes[name].r.Close(); err != nil {
			w.t.Error(err)
		}
		w.kill(name, true)
	}
}

// serve does what the worker process does until group 1 is served, and returns its store.
func (w *world) serve() (r *Replicated) {
	w.t.Helper()
	w.await("served", 10*time.Second, func() bool {
		r = w.nodes[w.pairing(1).serving].r
		err := r.Ready(1)
		if errors.Is(err, ErrCorrupt) {
			w.takeover(1, true)
		}
		return err == nil
	})
	return r
}

func write(t *testing.T, s Store, value string, keys ...string) {
	t.Helper()
	for _, key := range keys {
		must(t, put(s, 1, key, value, time.Time{}))
	}
}

// stoppedPair has written twice to group 1. It returns the disks as they were in between, and the records.
func stoppedPair(t *testing.T, compactAt int64) (w *world, older map[string]*fakeDisk, want map[string]string) {
	w = newWorld(t, 1, "a", "b", "c")
	t.Cleanup(w.close)
	w.watermark, w.compactAt = "d/watermark", compactAt
	w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
	w.start("a")
	w.start("b")
	w.awaitSync(1)
	a := w.serve()
	write(t, a, "first", "kept", "changed", "deleted", "changed later", "deleted later")
	time.Sleep(2 * time.Second)
	older = map[string]*fakeDisk{"a": w.nodes["a"].disk.afterPowerCut(nil), "b": w.nodes["b"].disk.afterPowerCut(nil)}
	write(t, a, "second", "changed", "added", "changed later")
	must(t, errors.Join(remove(a, 1, "deleted"), remove(a, 1, "never there")))
	time.Sleep(200 * time.Millisecond)
	want = content(a, 1)
	w.stop("a", "b")
	return w, older, want
}

func aside(d *fakeDisk) (text string) {
	for name, data := range d.content() {
		if strings.HasPrefix(name, replacedPrefix) || strings.HasPrefix(name, damagedPrefix) {
			text += data
		}
	}
	return text
}

func TestAWorseCopyNeverWins(t *testing.T) {
	const segment = "d/journal-0000000000000001"
	for fault, spoil := range map[string]func(d, older *fakeDisk){
		"cut in half":       func(d, _ *fakeDisk) { f := d.names[segment]; f.data = f.data[:len(f.data)/2] },
		"cut in the header": func(d, _ *fakeDisk) { f := d.names[segment]; f.data = f.data[:5] },
		"cut at an entry":   func(d, older *fakeDisk) { d.names[segment] = older.names[segment] },
		"zeroed":            func(d, older *fakeDisk) { clear(d.names[segment].data[len(older.names[segment].data):]) },
		"deleted":           func(d, _ *fakeDisk) { delete(d.names, segment) },
	} {
		for _, victim := range []string{"a", "b"} {
			for _, variant := range []string{"in sync", "in sync, no watermark", "out of sync", "out of sync, no watermark"} {
				t.Run(fmt.Sprintf("%s on %s, %s", fault, victim, variant), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						w, older, want := stoppedPair(t, 0)
						n, marked := w.nodes[victim], !strings.Contains(variant, "no watermark")
						if spoil(n.disk, older[victim]); !marked {
							delete(n.disk.names, w.watermark)
						}
						w.change(func() { w.state[1].synced = strings.HasPrefix(variant, "in sync") })
						w.start("a")
						w.start("b")
						if r := w.serve(); r.j.Recovery().LastSeq > 0 { // a new store does not wait for the merge
							wantContent(t, r, want, 1)
						}
						w.awaitSync(1)
						wantContent(t, n.r, want, 1)
						if (marked || victim == "a" && fault != "deleted") && n.r.Loss().At.IsZero() {
							t.Error("no loss is reported")
						}
					})
				})
			}
		}
	}
}

func TestABetterCopyThatComesLateIsMerged(t *testing.T) {
	for name, tt := range map[string]struct {
		worse, better string
		meanwhile     func(*world)
	}{
		"the standby":                     {"a", "b", func(*world) {}},
		"the former server":               {"b", "a", func(*world) {}},
		"after a restart of the server":   {"a", "b", func(w *world) { w.stop("a"); w.start("a") }},
		"over a network that loses a lot": {"a", "b", func(w *world) { w.change(func() { w.loss, w.twice = 0.2, 0.2 }) }},
		"after it was replaced": {"a", "b", func(w *world) {
			w.start("c")
			w.change(func() { w.state[1].standby = "c" })
			w.awaitSync(1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, older, _ := stoppedPair(t, 1000)
				n := w.nodes[tt.worse]
				if n.disk = older[tt.worse]; tt.worse == "b" {
					w.takeover(1, true)
				}
				w.start(tt.worse)
				must(t, remove(w.serve(), 1, "deleted later"))
				for n.r.Stats().Compactions < 2 {
					write(t, n.r, "third", "changed later", "added later")
				}
				tt.meanwhile(w)
				w.serve()
				w.start(tt.better)
				if w.pairing(1).standby == "c" {
					w.await("the offer is declined", time.Second, func() bool { return w.nodes["b"].r.Offer(1, 1, "a") })
				}
				time.Sleep(time.Second)
				w.awaitSync(1)
				want := mustOpen(t, "d", Options{fs: newFakeDisk()})
				write(t, want, "first", "kept")
				write(t, want, "second", "changed", "added")
				write(t, want, "third", "changed later", "added later")
				must(t, want.Close())
				wantContent(t, n.r, content(want, 1), 1)
				w.wantSame(1)
				if text := aside(n.disk); !strings.Contains(text, "changedfirst") || !strings.Contains(text, "changed latersecond") {
					t.Errorf("set aside: %q", text)
				}
				w.stop(tt.worse)
				if w.start(tt.worse); n.r.Loss().At.IsZero() {
					t.Error("the loss is not reported after a restart")
				}
			})
		})
	}
}

func TestAnOverruledCopyIsSetAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, older, _ := stoppedPair(t, 0)
		w.nodes["b"].disk = older["b"]
		w.overruled = func(_ uint32, head pair.Position) bool { return head.Epoch < 2 }
		w.takeover(1, true)
		w.start("b")
		want := content(w.serve(), 1)
		w.start("a")
		w.awaitSync(1)
		wantContent(t, w.nodes["a"].r, want, 1)
		if !strings.Contains(aside(w.nodes["a"].disk), "addedsecond") {
			t.Error("the better copy is gone")
		}
	})
}

func TestAPowerCutIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _, _ := stoppedPair(t, 0)
		for i := range 30 {
			w.start("a")
			w.start("b")
			a := w.serve()
			w.awaitSync(1)
			write(t, a, "synced", fmt.Sprint(i))
			time.Sleep(w.delay(2 * time.Second))
			for _, name := range []string{"a", "b"} {
				if n := w.nodes[name]; !n.r.Loss().At.IsZero() || aside(n.disk) != "" {
					t.Fatalf("round %d: %s reports %+v, or has set files aside", i, name, n.r.Loss())
				}
			}
			a.PutVolatile(1, "torn", make([]byte, 500+i), time.Time{}, func(error) {})
			time.Sleep(w.delay(8 * time.Millisecond))
			w.kill("a", false)
			w.kill("b", false)
		}
	})
}

// Both processes end, and the takeover is committed before the standby's end is known.
func TestAStandbyLosesOnlyWhatItHadAcknowledged(t *testing.T) {
	for _, rolledBack := range []bool{false, true} {
		for _, end := range []string{"crash", "power cut", "shutdown"} {
			t.Run(fmt.Sprintf("%s, older disk %v", end, rolledBack), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w, older, want := stoppedPair(t, 0)
					w.wantAfterStart(t, want)
					a, b := w.serve(), w.nodes["b"]
					write(t, a, "acknowledged", "changed")
					time.Sleep(3 * time.Second)
					w.change(func() { w.cut[[2]string{"a", "b"}] = true })
					a.Put(1, "changed", []byte("under way"), time.Time{}, func(error) {})
					time.Sleep(20 * time.Millisecond)
					want = content(a, 1)
					for _, name := range []string{"a", "b"} {
						if end == "shutdown" {
							w.stop(name)
						} else {
							w.kill(name, end == "power cut")
						}
					}
					if rolledBack {
						b.disk = older["b"]
					}
					w.change(func() { clear(w.cut) })
					w.takeover(1, true)
					w.wantAfterStart(t, want)
					if loss := b.r.Loss(); loss.At.IsZero() == rolledBack || (aside(b.disk) == "") == rolledBack {
						t.Errorf("reported %+v, and set aside %d bytes", loss, len(aside(b.disk)))
					}
				})
			})
		}
	}
}

func TestEveryCutOfALoneJournalIsNoticed(t *testing.T) {
	d := newFakeDisk()
	o := Options{Watermark: "d/watermark", Salvage: true}
	j := mustOpen(t, "d", o.On(d))
	write(t, j, "v", "one", "two")
	want := content(j, 1)
	must(t, j.Close())
	name := "d/" + fileName(segmentFile, 1)
	for size := range len(d.names[name].data) + 1 {
		cut := d.afterPowerCut(nil)
		cut.names[name].data = cut.names[name].data[:size]
		j := mustOpen(t, "d", o.On(cut))
		if whole := maps.Equal(content(j, 1), want); whole != j.Loss().At.IsZero() {
			t.Errorf("%d bytes: whole is %v, and the loss %+v", size, whole, j.Loss())
		}
		must(t, j.Close())
	}
}

func TestCopiesThatAreSetAsideAreBounded(t *testing.T) {
	d := newFakeDisk()
	j := mustOpen(t, "d", Options{fs: d})
	fill := func(group func(int) uint32) int {
		for i := range maxReplaced + 2 {
			must(t, put(j, group(i), "key", fmt.Sprint("value", i), time.Time{}))
			j.keepReplaced("a", group(i), j.copyOf(group(i)))
		}
		return len(slices.DeleteFunc(slices.Collect(maps.Keys(d.content())), func(name string) bool { return !strings.HasPrefix(name, replacedPrefix) }))
	}
	if n := fill(func(int) uint32 { return 1 }); n != replacedPerGroup || !strings.Contains(aside(d), fmt.Sprint("value", maxReplaced+1)) {
		t.Errorf("%d copies of one group, or not the newest", n)
	}
	if n := fill(func(i int) uint32 { return uint32(i) }); n != maxReplaced {
		t.Errorf("%d copies", n)
	}
	must(t, j.Close())
}

// The stored form has no version of its own, so these bytes have to stay readable.
const storedTimeline = `{"head":{"epoch":2,"since":5,"count":7},"durable":{"epoch":2,"since":5,"count":6},"counting":true,"active":true,` +
	`"forks":[{"from":{"epoch":1,"since":3,"count":4},"seq":9,"at":5,"peer":"b","replicated":true}]}`

func FuzzMetadata(f *testing.F) {
	f.Add("1", storedTimeline)
	f.Add("1/key", "")
	f.Add(lossKey, `{"at":"2026-01-01T00:00:00Z","cause":"cut"}`)
	f.Fuzz(func(t *testing.T, key, value string) {
		var m metadata
		m.load(&entry{kind: putEntry, Key: key, Value: []byte(value)})
		if got := m.freeze().records["1"]; key == "1" && value == storedTimeline && got.value != value {
			t.Errorf("stored again as %s", got.value)
		}
	})
}
