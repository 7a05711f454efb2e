//go:build !race

package workerproc

import (
	"cmp"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
)

// allocations are objects, bytes and live bytes by the innermost function of ours that allocated them.
type allocations map[string][3]int64

// allocated reads the heap profile, without the test's own phones and fronts and without
// heartbeats or the ticks of the call records' replicator. Its own collections empty the pools, and
// how many refills follow depends on the scheduler, so those do not count either.
func allocated() allocations {
	runtime.GC()
	runtime.GC()
	n, _ := runtime.MemProfile(nil, true)
	records := make([]runtime.MemProfileRecord, n+100)
	n, _ = runtime.MemProfile(records, true)
	all := allocations{}
	for _, r := range records[:n] {
		site, sip, test, ticks, refill := "", false, false, false, false
		for frames, more := runtime.CallersFrames(r.Stack()), true; more; {
			var f runtime.Frame
			f, more = frames.Next()
			if site == "" && strings.HasPrefix(f.Function, "bellwether/") {
				site = fmt.Sprint(f.Function[strings.LastIndex(f.Function, "/")+1:], ":", f.Line)
			}
			sip = sip || strings.HasPrefix(f.Function, "bellwether/cscf/")
			test = test || strings.HasSuffix(f.File, "_test.go")
			ticks = ticks || strings.HasSuffix(f.Function, "replica.(*Replicator).Run")
			refill = refill || f.Function == "sync.(*Pool).Get"
		}
		if sip && !test && !ticks && !refill && !strings.HasPrefix(site, "eventrouter.") {
			all[site] = [3]int64{all[site][0] + r.AllocObjects, all[site][1] + r.AllocBytes, all[site][2] + r.InUseBytes()}
		}
	}
	return all
}

// calls is how often a function ran that allocates each time.
func (a allocations) calls(function string) (n int64) {
	for site, counts := range a {
		if strings.HasPrefix(site, function+":") {
			n = max(n, counts[0])
		}
	}
	return n
}

// Times hide a regression on a shared machine; counts do not. Lower a limit when its count falls.
func TestAllocationsParsesTransactionsAndRecords(t *testing.T) {
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := newTwo(t, dir, state.MethodOne)
		p := c.begin("n1")
		sleep(2 * time.Second)
		phones := c.phonesAt("p1")
		next := 0
		inShardZero := func(format string) int { // whose layers then exist
			for next++; p.router.Shard(eventrouter.Key(fmt.Sprintf(format, next))) != 0; {
				next++
			}
			return next
		}
		port := uint16(10)
		for _, tt := range []struct {
			name   string
			do     func()
			limits map[string]int64
		}{
			{"call", func() { phones.call(fmt.Sprint("c", inShardZero("c%d"))) },
				map[string]int64{"parses": 6, "server transactions": 9, "client transactions": 9, "records": 17, "allocations": 587, "kB": 86, "kB retained": 10}},
			{"registration", func() {
				port++
				if err := c.register(fmt.Sprint("u", inShardZero("sip:u%d@ims.test")), phones.group, flowAt("n3", port)); err != nil {
					t.Fatal(err)
				}
			}, map[string]int64{"parses": 2, "server transactions": 6, "client transactions": 4, "records": 2, "allocations": 425, "kB": 40, "kB retained": 5}},
		} {
			const times = 10
			runtime.MemProfileRate = 1
			tt.do()
			sleep(time.Second)
			runtime.MemProfileRate = 0
			before, seq := allocated(), p.store.Stats().Seq
			runtime.MemProfileRate = 1
			for range times {
				tt.do()
			}
			sleep(time.Second)
			runtime.MemProfileRate = 0
			made, objects, bytes, live := allocated(), int64(0), int64(0), int64(0)
			for site, n := range made {
				made[site] = [3]int64{n[0] - before[site][0], n[1] - before[site][1], n[2] - before[site][2]}
				objects, bytes, live = objects+made[site][0], bytes+made[site][1], live+made[site][2]
			}
			for what, n := range map[string]int64{
				"parses":              made.calls("sipmsg.(*Message).parseLines"),
				"server transactions": made.calls("transaction.(*Layer).open"),
				"client transactions": made.calls("transaction.(*Request).newBranch"),
				"records":             int64(p.store.Stats().Seq - seq),
				"allocations":         objects, "kB": bytes / 1000, "kB retained": live / 1000,
			} {
				if n /= times; n == 0 || n > tt.limits[what] {
					t.Errorf("a %s has %d %s, want 1 to %d", tt.name, n, what, tt.limits[what])
				}
			}
			sites := slices.SortedFunc(maps.Keys(made), func(a, b string) int { return cmp.Compare(made[b][1]+100*made[b][0], made[a][1]+100*made[a][0]) })
			for _, site := range sites[:20] {
				t.Logf("%s: %d objects, %d bytes: %s", tt.name, made[site][0]/times, made[site][1]/times, site)
			}
		}
	})
}
