package ha

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// afterKill opens what a process leaves that is killed now: all its writes, and its tail.
func afterKill(t *testing.T, d *fakeDisk, memory []byte) (*Journal, *fakeDisk) {
	t.Helper()
	left := newFakeDisk()
	for name, content := range d.content() {
		f, err := left.Create("d/" + name)
		must(t, err)
		_, err = f.Write([]byte(content))
		must(t, err)
		must(t, f.Sync())
	}
	must(t, left.SyncDir("d"))
	return mustOpen(t, "d", Options{fs: left, Tail: bytes.Clone(memory)}), left
}

func TestKeptEntriesOutliveTheProcess(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			d, memory, rng := newFakeDisk(), make([]byte, 4000), rand.New(rand.NewPCG(seed, 0))
			j := mustOpen(t, "d", Options{fs: d, Tail: memory, SegmentSize: 9000})
			must(t, put(j, 1, "1", "v", time.Time{}))
			d.before(func(string, string) error { time.Sleep(time.Duration(seed) * 7 * time.Millisecond); return nil })
			for seq := 2; seq < 100; seq++ {
				size := rng.IntN(200)
				if seq%30 == 0 {
					size = len(memory) // does not fit
				}
				j.Put(1, fmt.Sprint(seq), make([]byte, size), time.Time{}, nil)
				time.Sleep(time.Duration(rng.IntN(20)) * time.Millisecond)
				synctest.Wait()
				kept := j.kept.Load()
				next, disk := afterKill(t, d, memory)
				after := mustOpen(t, "d", Options{fs: disk.afterPowerCut(nil)})
				for _, found := range []*Journal{next, after} {
					if st := found.Stats(); st.Seq < kept || st.Records != int(st.Seq) {
						t.Fatalf("seed %d: %d entries were kept, the next process has %d records up to %d", seed, kept, st.Records, st.Seq)
					}
					must(t, found.Close())
				}
			}
			time.Sleep(time.Second)
			if st := j.Stats(); j.kept.Load() != st.Seq || st.Durable != st.Seq {
				t.Errorf("seed %d: of %d entries %d are kept and %d synced", seed, st.Seq, j.kept.Load(), st.Durable)
			}
		})
	}
}

func TestATailNeedsNoDiskAndIsSyncedWithin100ms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFakeDisk()
		j := mustOpen(t, "d", Options{fs: d, Tail: make([]byte, 1<<16)})
		must(t, put(j, 1, "first", "v", time.Time{}))
		for range 100 {
			j.Put(1, "call", []byte("v"), time.Time{}, nil)
			if st := j.Stats(); j.kept.Load() != st.Seq || st.Seq-st.Durable > 10 {
				t.Fatalf("of %d entries %d are kept and %d synced", st.Seq, j.kept.Load(), st.Durable)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if n := j.Stats().Syncs; n > 13 {
			t.Errorf("%d syncs in a second", n)
		}
		must(t, j.Close())
		if n := mustOpen(t, "d", Options{fs: d}).Stats().Seq; n != 101 {
			t.Errorf("the closed journal has %d entries without its tail, want 101", n)
		}
	})
}

func TestANewJournalIgnoresAnOldTail(t *testing.T) {
	memory := make([]byte, 1000)
	appendEntry(memory[:0], entry{kind: putEntry, Group: 1, Key: "old", Seq: 1})
	wantContent(t, mustOpen(t, "d", Options{fs: newFakeDisk(), Tail: memory}), map[string]string{}, 1)
}

func TestAnOldValueInTheTailIsNoEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, memory := newFakeDisk(), make([]byte, 4000)
		j := mustOpen(t, "d", Options{fs: d, Tail: memory})
		forged := appendEntry(nil, entry{kind: putEntry, Group: 1, Key: "forged", Seq: 4})
		must(t, put(j, 1, "k", string(forged), time.Time{}))
		must(t, put(j, 1, "k", "", time.Time{}))
		j.Put(1, "k", nil, time.Time{}, nil) // ends where the first value began
		next, _ := afterKill(t, d, memory)
		wantContent(t, next, map[string]string{"1/k": ""}, 1)
	})
}

func FuzzTail(f *testing.F) {
	f.Add(append(appendEntry(nil, entry{kind: putEntry, Key: "k", Seq: 2}), make([]byte, 100)...))
	f.Fuzz(func(t *testing.T, memory []byte) {
		tail := newTail(memory)
		for i, e := range tail.after(1) {
			if e.Seq != uint64(2+i) {
				t.Errorf("entry %d has seq %d", i, e.Seq)
			}
		}
	})
}

func TestASteadyLoadSharesSyncsOnAFastDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, rng := newFakeDisk(), rand.New(rand.NewPCG(1, 0))
		j := mustOpen(t, "d", Options{fs: d, Tail: make([]byte, 1<<16)})
		d.before(func(string, string) error { time.Sleep(200 * time.Microsecond); return nil })
		for range 1000 {
			began := time.Now()
			j.Put(1, "k", nil, time.Time{}, func(err error) {
				if took := time.Since(began); err != nil || took > tailGather+time.Millisecond {
					t.Errorf("a write took %v: %v", took, err)
				}
			})
			time.Sleep(time.Duration(rng.ExpFloat64() * float64(time.Millisecond)))
		}
		if n := j.Stats().Syncs; n > 200 {
			t.Errorf("1000 writes in a second took %d syncs", n)
		}
	})
}
