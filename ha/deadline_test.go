package ha

import (
	"errors"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// hookedFS lets a test hold up or fail the operations on a disk, outside of its lock.
type hookedFS struct {
	withoutTmpfs
	hook func() error
}

type hookedFile struct {
	file
	hook func() error
}

func (h hookedFS) SyncDir(dir string) error {
	return errors.Join(h.hook(), h.withoutTmpfs.SyncDir(dir))
}

func (h hookedFS) Rename(from, to string) error {
	return errors.Join(h.hook(), h.withoutTmpfs.Rename(from, to))
}

func (h hookedFS) Create(name string) (file, error) {
	if err := h.hook(); err != nil {
		return nil, err
	}
	f, err := h.withoutTmpfs.Create(name)
	return hookedFile{f, h.hook}, err
}

func (f hookedFile) Sync() error { return errors.Join(f.hook(), f.file.Sync()) }

func (f hookedFile) Write(b []byte) (int, error) {
	if err := f.hook(); err != nil {
		return 0, err
	}
	return f.file.Write(b)
}

// The disk goes wrong at each operation in turn: of writes, new segments, compactions, and the
// return after a first fault.
func TestAJournalOutlastsItsDiskAndReturns(t *testing.T) {
	for name, fault := range map[string]func(until time.Time) error{
		"it stalls": func(until time.Time) error { time.Sleep(time.Until(until)); return nil },
		"it fails":  func(time.Time) error { return syscall.EIO },
	} {
		t.Run(name, func(t *testing.T) {
			for step := 1; step <= 90; step++ {
				synctest.Test(t, func(t *testing.T) { outlastDisk(t, step, fault) })
			}
		})
	}
}

func outlastDisk(t *testing.T, step int, fault func(until time.Time) error) {
	d, turn := newFakeDisk(), make(chan struct{}, 1)
	calls, until := -1000, time.Time{}
	hook := func() error {
		turn <- struct{}{}
		if calls++; calls == step {
			until = time.Now().Add(5 * time.Second)
		}
		end, first := until, calls == 40
		<-turn
		switch {
		case time.Now().Before(end):
			return fault(end)
		case first:
			return syscall.ENOSPC
		}
		return nil
	}
	j := mustOpen(t, "d", Options{fs: hookedFS{withoutTmpfs{d}, hook}, Overflow: "run/overflow", SegmentSize: 400, CompactAt: 1, Tail: make([]byte, 4096)})
	calls = 0
	for every, check := range map[time.Duration]func(){WatchEvery: func() { j.WatchDisk() }, time.Second: j.CheckSpace} {
		go func() {
			for t.Context().Err() == nil {
				check()
				select {
				case <-time.After(every):
				case <-t.Context().Done():
				}
			}
		}()
	}
	var value string
	for i := range 20 {
		began := time.Now()
		value = strings.Repeat(strconv.Itoa(i), 100)
		if write(t, j, value, "key"); time.Since(began) > diskDeadline+WatchEvery {
			t.Fatalf("step %d: a write has taken %v", step, time.Since(began))
		}
		time.Sleep(300 * time.Millisecond)
	}
	time.Sleep(time.Minute)
	if synctest.Wait(); j.Stats().Overflowed {
		t.Fatalf("step %d: it has not returned: %+v", step, j.WatchDisk())
	}
	next := openWithoutTmpfs(t, d.afterPowerCut(nil))
	if next.Stats().Overflowed {
		t.Fatalf("step %d: it opens in memory, on a disk that is well", step)
	}
	wantContent(t, next, map[string]string{"1/key": value}, 1)
	must(t, errors.Join(next.Close(), j.Close()))
}
