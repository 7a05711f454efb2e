//go:build !race || soak

package filestore

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/media/mediaserver/kv"
)

// release stores a greeting and a message as version 0.1.0 does, and has the nodes notice them.
func (w *world) release(onStep func(node string, needsSpace bool) error) (message kv.Blob) {
	w.leaveIn(&w.records, 56_000, 0)
	message = w.leaveIn(&w.records, 130_000, time.Hour)
	w.hasFiles("a", 0)
	w.with(func() { w.epoch, w.onStep = w.epoch+1, onStep })
	return message
}

func (w *world) migrates() {
	w.Helper()
	time.Sleep(2 * time.Minute)
	if u := w.active().Usage(); u.InMemory != 0 || u.Copies != 2 || u.Error != "" {
		w.Fatalf("the use is %+v", u)
	}
	w.playsAll()
	w.haveAll("a", "b")
}

// everyStep runs a story once for each change that a migration makes to a disk or to records.
func everyStep(t *testing.T, story func(w *world, step int)) {
	steps := 0
	simulate(t, func(w *world) {
		message := w.release(func(string, bool) error { steps++; return nil })
		w.migrates()
		w.with(func() { w.onStep = nil })
		w.loggedOnce("migrated to files")
		time.Sleep(time.Hour + syncAtMost)
		delete(w.audio, message)
		w.haveAll("a", "b")
	})
	for step := range steps {
		t.Run(fmt.Sprint(step), func(t *testing.T) { simulate(t, func(w *world) { story(w, step) }) })
	}
}

//test:long
func TestAKillAtEveryStepOfTheMigrationLosesNothing(t *testing.T) {
	for _, tt := range []struct {
		victims, survivor string
		powerCut          bool
	}{{"a", "b", true}, {"b", "a", true}, {"a b", "a", true}, {"a b", "b", true}, {"a b", "a", false}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			everyStep(t, func(w *world, step int) {
				victims := strings.Fields(tt.victims)
				w.release(func(string, bool) error {
					if step--; step == -1 {
						for _, node := range victims {
							w.runs[node].kill()
						}
					}
					return nil
				})
				time.Sleep(2 * time.Second)
				w.pair(tt.survivor)
				for _, node := range victims {
					if w.runs[node].ctx.Err() == nil {
						w.Fatal("the step was not reached")
					} else if tt.powerCut {
						w.powerOff(node)
					}
					if node == tt.survivor {
						w.start(node)
					}
				}
				time.Sleep(time.Minute)
				w.playsAll() // from one node alone
				other := strings.Trim("ab", tt.survivor)
				w.start(other)
				w.pair(tt.survivor, other)
				w.migrates()
			})
		})
	}
}

//test:long
func TestADiskThatFillsAtEveryStepOfTheMigrationLosesNothing(t *testing.T) {
	for _, full := range []string{"a", "b"} {
		t.Run(full, func(t *testing.T) {
			everyStep(t, func(w *world, step int) {
				w.release(func(node string, needsSpace bool) error {
					if step--; step < 0 && needsSpace && node == full {
						return syscall.ENOSPC
					}
					return nil
				})
				time.Sleep(3 * time.Minute)
				if w.playsAll(); w.active().Usage().InMemory > 0 {
					w.loggedOnce("level=")
					w.loggedOnce("the disk of node " + full + " is full")
				}
				w.with(func() { w.onStep = nil })
				w.migrates()
			})
		})
	}
}

func TestChunksStayUntilEachFileReadsBack(t *testing.T) {
	simulate(t, func(w *world) {
		d := w.disks["b"]
		d.with(func() { d.garbles = true })
		w.release(nil)
		time.Sleep(5 * time.Minute)
		if u := w.active().Usage(); u.InMemory != 186_000 {
			w.Fatalf("the use is %+v", u)
		}
		w.loggedOnce("node b cannot read back")
		d.with(func() { d.garbles = false })
		w.migrates()
	})
}

//test:long
func TestFilesOutliveTheirRecordsByAWeek(t *testing.T) {
	simulate(t, func(w *world) {
		w.runs["c"].kill()
		restored, setAside, orphan, unreferenced := w.leave(1, month), w.leave(2, 0), w.leave(3, 0), w.leave(4, 0)
		for b := range w.audio {
			w.unrefer(b)
		}
		for _, b := range []kv.Blob{restored, orphan} {
			w.want(w.records.Put(w.Context(), keyOf(b), kv.Record{Name: entryName}), nil)
		}
		time.Sleep(grace - 2*auditEvery)
		w.haveAll("a", "b")
		w.refer(restored, month)
		w.refer(setAside, month)
		time.Sleep(5 * auditEvery)
		delete(w.audio, orphan)
		delete(w.audio, unreferenced)
		w.haveAll("a", "b")
	})
}
