package scale

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"syscall"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
)

// measure collects garbage and returns what is left.
func measure() Memory {
	debug.FreeOSMemory()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}} // those that the collection found, whatever came since
	metrics.Read(live)
	return Memory{Heap: int64(live[0].Value.Uint64()), RSS: resident()}
}

// less returns by how much m is more than it was, per user.
func (m Memory) less(was Memory, users int) Memory {
	return Memory{Heap: (m.Heap - was.Heap) / int64(users), RSS: (m.RSS - was.RSS) / int64(users)}
}

// resident is the resident memory of this process, in bytes; 0 where the system
// does not tell.
func resident() int64 {
	b, err := os.ReadFile("/proc/self/statm")
	fields := bytes.Fields(b)
	if err != nil || len(fields) < 2 {
		return 0
	}
	pages, _ := strconv.ParseInt(string(fields[1]), 10, 64)
	return pages * int64(os.Getpagesize())
}

// cpu is what this process has used.
func cpu() time.Duration {
	var ru syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &ru) != nil {
		return 0
	}
	return time.Duration(ru.Utime.Nano() + ru.Stime.Nano())
}

// parts takes a closed cluster apart and returns what each part held.
func (c *cluster) parts(begin Memory, users int) (p Parts) {
	c.wire.to.Store(nil)
	time.Sleep(time.Second) // a role's last timers still refer to it
	left := measure().Heap
	part := func() int64 {
		was := left
		left = measure().Heap
		return (was - left) / int64(users)
	}
	c.p = nil
	p.P = part()
	c.s, c.i = nil, nil
	p.S = part()
	c.store = nil
	p.Store = part()
	p.State = (left - begin.Heap) / int64(users)
	runtime.KeepAlive(c)
	return p
}

// lookup asks where a user is, as a call does: at the HSS, the S- and the P-CSCF.
func (c *cluster) lookup(n int) error {
	var answer hss.LocationInfoAnswer
	var err error
	c.home.LocationInfo(hss.LocationInfo{IMPU: aorOf(n)}, func(a hss.LocationInfoAnswer, e error) { answer, err = a, e })
	if err != nil || answer.Server != c.groups[state.SCSCF] {
		return fmt.Errorf("look up user %d: S-CSCF %d: %w", n, answer.Server, err)
	}
	if r, ok := c.s.Registration(aorOf(n)); !ok || len(r.Contacts) != 1 {
		return fmt.Errorf("look up user %d: the S-CSCF has %d contacts", n, len(r.Contacts))
	}
	if b := c.p.Bindings(aorOf(n)); len(b) != 1 || b[0].Flow != newPhone(n).flow {
		return fmt.Errorf("look up user %d: the P-CSCF lacks its binding", n)
	}
	return nil
}

const lookups = 100_000

// lookups looks random users up and returns how long that takes, in microseconds.
func (c *cluster) lookups(users int) (median, p99 float64, err error) {
	took := make([]time.Duration, lookups)
	for i := range took {
		n, begin := rand.IntN(users), time.Now()
		if err := c.lookup(n); err != nil {
			return 0, 0, err
		}
		took[i] = time.Since(begin)
	}
	slices.Sort(took)
	at := func(i int) float64 { return float64(took[i].Nanoseconds()) / 1000 }
	return at(lookups / 2), at(lookups * 99 / 100), nil
}

// size is that of all files in a folder.
func size(dir string) (sum int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			sum += info.Size()
		}
		return err
	})
	return sum, err
}
