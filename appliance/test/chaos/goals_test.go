//go:build soak

package chaos

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/testcall"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

var (
	repeats  = flag.Int("repeats", 20, "how often TestHalfAliveGoals injects each fault")
	callPace = flag.Duration("pace", 100*time.Millisecond, "the time between its test calls on a path, and so its resolution")
)

// hasRaceDetector reports whether the tests have it, as in the soak. No figure counts then.
func hasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// meter has a registered phone at each server, which calls the next one. The first and the last
// also call 112.
type meter struct {
	*site
	desks []*phone.Phone
	paths []testcall.Path
	pace  time.Duration
}

func newMeter(s *site) *meter {
	m := &meter{site: s, pace: *callPace}
	for i, n := range s.servers {
		desk := s.desk(fmt.Sprint("desk", i), n)
		eventually.NoError(s, callTimeout, func() error { return desk.Register(s.Context()) })
		m.desks = append(m.desks, desk)
		m.paths = append(m.paths, testcall.Path{Name: "a call at " + n.Name, From: desk, To: aor("desk", (i+1)%len(s.servers))})
		if i == 0 || i == len(s.servers)-1 {
			m.paths = append(m.paths, testcall.Path{Name: "112 at " + n.Name, From: desk, To: emergencyURI})
		}
	}
	return m
}

// outage injects a fault, and makes test calls for at least a time, and until all paths work
// again. A minute without service ends the measurement.
func (m *meter) outage(least time.Duration, inject func() (repair func())) time.Duration {
	serves := func(calls *testcall.Calls, least time.Duration) bool {
		for began := time.Now(); time.Since(began) < time.Minute; {
			calls.Dial(m.pace, m.pace)
			if time.Since(began) > least && calls.Answered(time.Now().Add(-5*m.pace)) {
				return true
			}
		}
		return false
	}
	before := testcall.New(m.Context(), m.paths)
	defer before.Close()
	if served := serves(before, 0); !served {
		m.Fatalf("before the fault: %v", before.Failed(time.Now().Add(-2*time.Second), time.Second))
	}
	m.must(wait(m.Context(), rand.N(time.Second/2))) // any phase of the heartbeats and sensors

	calls := testcall.New(m.Context(), m.paths)
	defer calls.Close()
	repair := inject()
	serves(calls, max(least, 10*m.pace))
	outage, which := calls.Outage()
	m.Logf("outage %v: %s", outage.Round(time.Millisecond), which)
	repair()
	m.restore()
	return outage
}

// late delays a repair until the node's own address has shown the fault. Otherwise that cannot show
// the repair, and the node waits a minute for its trial.
func (m *meter) late(repair func()) func() {
	return func() {
		m.must(wait(m.Context(), 4*time.Second))
		repair()
	}
}

// goal is a fault with the most that it may cost registered phones and emergency calls.
type goal struct {
	name  string
	limit time.Duration
	site  siteOptions
	// idle says that most of its time is spent waiting, so it can run beside others.
	idle bool
	// prepare returns the fault, which is given the number of its repetition.
	prepare func(*meter) func(n int) (repair func())
}

var goals = []goal{
	{"carrier", 1500 * time.Millisecond, siteOptions{nodes: 3}, true, func(m *meter) func(int) func() {
		return func(n int) func() {
			m.phones.Unplug(m.t, 1+n%nodes)
			return func() { m.phones.Plug(m.t, 1+n%nodes) }
		}
	}},
	{"silent drop", 5 * time.Second, siteOptions{nodes: 3}, true, func(m *meter) func(int) func() {
		return func(n int) func() {
			m.phones.Silence(m.t, 1+n%nodes)
			return m.late(func() { m.phones.Plug(m.t, 1+n%nodes) })
		}
	}},
	{"blocked port", 5 * time.Second, siteOptions{nodes: 3}, true, func(m *meter) func(int) func() {
		return func(n int) func() {
			m.must(wait(m.Context(), 6*time.Second)) // in which the last node that was repaired is seen to answer
			return m.late(m.blockPort(n % nodes))
		}
	}},
	{"lost route", 10 * time.Second, siteOptions{nodes: 3}, true, func(m *meter) func(int) func() {
		return func(int) func() { return m.loseRoute(m.trunkNode()) }
	}},
	{"dead router", 10 * time.Second, siteOptions{nodes: 3}, true, func(m *meter) func(int) func() {
		return func(int) func() { return m.loseProvider(m.trunkNode()) }
	}},
	{"slow disks", 3 * time.Second, siteOptions{nodes: 3, slowSyncs: true}, true, func(m *meter) func(int) func() {
		var newcomers []*phone.Phone
		for n := range *repeats {
			newcomers = append(newcomers, m.desk(fmt.Sprint("newcomer", n), m.Nodes[n%nodes]))
		}
		return func(n int) func() { return m.slowDown(m.desks[n%nodes], newcomers[n]) }
	}},
	{"killed front", time.Second, siteOptions{nodes: 3}, false, func(m *meter) func(int) func() {
		m.pace /= 2 // the goal leaves only 0.2 s beyond the lease
		users := make([]string, 50_000)
		for i := range users {
			users[i] = fmt.Sprintf("user%05d", i)
		}
		for batch := range slices.Chunk(users, 5000) {
			m.addUsers(batch...)
		}
		m.restore()
		return func(n int) func() {
			m.must(signal(m.Nodes[n%nodes].Processes("front"), syscall.SIGKILL))
			return func() {}
		}
	}},
	{"hung front of a lone node", 10 * time.Second, siteOptions{nodes: 1}, true, func(m *meter) func(int) func() {
		return func(int) func() {
			m.must(signal(m.Nodes[0].Processes("front"), syscall.SIGSTOP))
			return func() {} // the supervisor has replaced it
		}
	}},
	{"crash after seven pauses", 1500 * time.Millisecond, siteOptions{nodes: 3}, false, func(m *meter) func(int) func() {
		m.set(state.TakeoversSetting, "")
		for range 7 { // they count for an hour, so every crash follows them
			pids := m.Nodes[0].Processes("")
			m.must(signal(pids, syscall.SIGSTOP))
			m.must(wait(m.Context(), 1500*time.Millisecond))
			m.must(signal(pids, syscall.SIGCONT))
			m.restore()
		}
		return func(int) func() { return m.cutPower(0) }
	}},
	{"crash with a full disk at the standby", 1500 * time.Millisecond, siteOptions{nodes: 3, witness: true, smallDisk: true}, false, func(m *meter) func(int) func() {
		ballast := filepath.Join(m.Nodes[1].DataDir(), "ballast")
		return func(int) func() {
			m.must(fill(ballast))
			eventually.NoError(m, callTimeout, func() error {
				st, err := m.status(m.Nodes[0])
				if err == nil && !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return a.Code == "disk_full:n2" }) {
					return fmt.Errorf("the alarms are %+v, want the full disk", st.Alarms)
				}
				return err
			})
			start := m.cutPower(0)
			return func() {
				m.must(os.Remove(ballast))
				start()
			}
		}
	}},
}

// TestHalfAliveGoals prints the 95th percentile of each fault's outage, and fails where that
// exceeds the goal. With the race detector it only injects each fault once.
func TestHalfAliveGoals(t *testing.T) {
	if hasRaceDetector() {
		*repeats, *callPace = 1, 500*time.Millisecond
	}
	for _, g := range goals {
		t.Run(g.name, func(t *testing.T) {
			if g.idle {
				t.Parallel()
			}
			m := newMeter(openSite(t, g.site))
			m.set(state.TakeoversSetting, "1000")
			inject, least := g.prepare(m), time.Duration(0)
			if g.site.slowSyncs { // their cost may begin late
				least = g.limit + slowSync
			}
			var outages []time.Duration
			for n := range *repeats {
				outages = append(outages, m.outage(least, func() func() { return inject(n) }).Round(10*time.Millisecond))
			}
			slices.Sort(outages)
			p95 := outages[(95*len(outages)+99)/100-1]
			e2e.Progress("    %-40s p95 of %d: %v, goal %v; median %v, max %v", g.name, len(outages), p95, g.limit, outages[len(outages)/2], slices.Max(outages))
			if p95 > g.limit && !hasRaceDetector() {
				t.Errorf("the outage is %v, want at most %v", p95, g.limit)
			}
		})
	}
}
