package ha

import (
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// withoutTmpfs is a disk on which the overflow directory cannot be made.
type withoutTmpfs struct{ *fakeDisk }

func (d withoutTmpfs) MakeDir(dir string) error {
	if dir != "d" {
		return syscall.ENOSPC
	}
	return nil
}

func (d withoutTmpfs) Names(dir string) ([]string, error) {
	if dir != "d" {
		return nil, os.ErrNotExist
	}
	return d.fakeDisk.Names(dir)
}

func openWithoutTmpfs(t *testing.T, d *fakeDisk) *Journal {
	t.Helper()
	return mustOpen(t, "d", Options{fs: withoutTmpfs{d}, Overflow: "run/overflow", Watermark: "d/watermark", SegmentSize: 100})
}

// The disk fills at a write, a sync or a new segment. The power goes at each step of the return.
func TestAPowerCutDuringTheReturnToTheDiskDamagesNothing(t *testing.T) {
	for _, failing := range []string{"write", "sync", "create"} {
		synctest.Test(t, func(t *testing.T) {
			for step, returned := 1, false; !returned; step++ {
				d := newFakeDisk()
				j := openWithoutTmpfs(t, d)
				write(t, j, "before", "kept", "deleted")
				synctest.Wait()
				d.before(func(op, _ string) error {
					if op == failing {
						return syscall.ENOSPC
					}
					return nil
				})
				long := strings.Repeat("x", 100)
				write(t, j, long, "meanwhile")
				must(t, remove(j, 1, "deleted"))
				time.Sleep(2500 * time.Millisecond)
				j.CheckSpace()
				if synctest.Wait(); !j.Stats().Overflowed || step > 200 {
					t.Fatalf("%s fails: at step %d: %+v", failing, step, j.Stats())
				}
				d.mu.Lock()
				d.hook, d.failAt, d.cut = nil, d.calls+step, true
				d.mu.Unlock()
				j.CheckSpace()
				synctest.Wait()
				returned = !j.Stats().Overflowed
				for seed := range uint64(4) {
					next := openWithoutTmpfs(t, d.afterPowerCut(rand.New(rand.NewPCG(seed, uint64(step)))))
					if got := content(next, 1); returned || got["1/deleted"] == "" {
						wantContent(t, next, map[string]string{"1/kept": "before", "1/meanwhile": long}, 1)
					} else if got["1/kept"] != "before" {
						t.Fatalf("%s fails: a cut at step %d leaves %v", failing, step, got)
					}
					must(t, next.Close())
				}
				_ = j.Close() // its disk is gone
			}
		})
	}
}
