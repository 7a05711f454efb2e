package front

import (
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/fastpath"
	"bellwether/controller/front/guard"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
)

// steerToADeafWorker adds a socket that nobody reads, and has datagrams steered to it.
func steerToADeafWorker(t *testing.T, f *Front, ph *phone) (has fastpath.Grant) {
	t.Helper()
	deaf, err := f.openUDP(f.Addr('p'), unix.SO_REUSEPORT)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = deaf.Close() })
	f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
	for range 64 {
		f.Report(fastpath.Report{Addr: f.Addr('p'), Datagrams: []fastpath.Datagram{{From: ph.addr, Group: p1}}})
	}
	if has = f.Grant(fastpath.Grant{{Addr: f.Addr('p')}}); len(has) != 1 || !has[0].Send || !has[0].Steered {
		t.Fatalf("the grant is %+v", has)
	}
	return has
}

func TestTheFrontTakesItsDatagramsBack(t *testing.T) {
	for name, cause := range map[string]func(*testing.T, *Front, fastpath.Grant){
		"the grant expires": func(t *testing.T, f *Front, _ fastpath.Grant) {
			s := &f.places.entry('p').steering
			eventually.True(t, pollTimeout, "steering ends", func() bool {
				s.mu.Lock()
				defer s.mu.Unlock()
				return !s.steered
			})
		},
		"strangers flood": func(_ *testing.T, f *Front, has fastpath.Grant) {
			for range 64 {
				f.Report(fastpath.Report{Addr: f.Addr('p'), Datagrams: []fastpath.Datagram{{From: netip.MustParseAddrPort("127.0.0.9:9"), Raw: []byte("JUNK")}}})
			}
			f.Grant(has)
		},
		"the worker process is overloaded": func(_ *testing.T, f *Front, has fastpath.Grant) {
			f.overload.gates.Store(&map[string]gate{"a": {classes: eventrouter.Classes(0).With(eventrouter.Register), until: time.Now().Add(time.Hour)}})
			f.Grant(has)
		},
		"a phone exceeds its limit": func(t *testing.T, f *Front, has fastpath.Grant) {
			ph := newPhone(t)
			f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
			f.guard.SetLimits(guard.Config{Flow: guard.Rate{PerSecond: 1, Burst: 1}})
			taken := fastpath.Datagram{From: ph.addr, Group: p1}
			f.Report(fastpath.Report{Addr: f.Addr('p'), Datagrams: []fastpath.Datagram{taken, taken}})
			f.Grant(has)
		},
		"the front is silent": func(t *testing.T, f *Front, has fastpath.Grant) {
			if f.SetSilent(true); f.Grant(has)[0].Send {
				t.Error("the worker process may send")
			}
			f.SetSilent(false)
		},
		"the address leaves and returns": func(t *testing.T, f *Front, has fastpath.Grant) {
			entry := Entry{'p', f.Addr('p')}
			must(t, f.Listen(nil))
			must(t, f.Listen([]Entry{entry}))
			if g := f.Grant(has); len(g) != 0 {
				t.Errorf("the stale socket has the grant %+v", g)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, ph := newFront(t, newCluster(t)), newPhone(t)
			w := connect(t, f, p1)
			cause(t, f, steerToADeafWorker(t, f, ph))
			for range 8 {
				newPhone(t).send(f.Addr('p'), message("INVITE sip:bob@ims.test SIP/2.0", "Route: <sip:"+seal(t, token.Binding, p1)+"@127.0.0.1;lr>"))
				w.next(t)
			}
		})
	}
}

func TestAReportCountsAgainstTheLimitAndLeadsTheCancel(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f, ph := newFront(t, newCluster(t)), newPhone(t)
		f.guard.SetLimits(guard.Config{Flow: guard.Rate{PerSecond: 1, Burst: 2}})
		w := connect(t, f, p1, p2)
		f.Bind(ph.flow(f, 'p'), p2, time.Now().Add(time.Hour)) // the phone has moved since its INVITE
		cancel := fastpath.Datagram{From: ph.addr, Raw: []byte(message("CANCEL sip:bob@ims.test SIP/2.0"))}
		f.Report(fastpath.Report{Addr: f.Addr('p'), Sent: 5, Datagrams: []fastpath.Datagram{
			{From: ph.addr, Group: p1, Raw: []byte(message("INVITE sip:bob@ims.test SIP/2.0"))}, cancel, cancel,
		}})
		if got := w.next(t); got.To != p1 || string(got.Raw) != string(cancel.Raw) {
			t.Errorf("group %d gets %s", got.To, got.Raw)
		}
		if s := f.Stats(); s.Received != 3 || s.FastReceived != 1 || s.Sent != 5 || s.Refused["flow-limited"] != 1 {
			t.Errorf("%+v", s)
		}
	})
}

func TestARestartedFrontKeepsFlowsThatItHearsOfBeforeTheClusterState(t *testing.T) {
	cl := newCluster(t)
	replayed := cl.state.Swap(state.New())
	f, err := New(Config{Node: "a"}, cl)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	flow := sipmsg.Flow{Transport: sipmsg.UDP, Local: netip.MustParseAddrPort("127.0.0.1:5060"), Remote: netip.MustParseAddrPort("127.0.0.9:9")}
	f.Bind(flow, p1, time.Now().Add(time.Hour))
	if cl.state.Store(replayed); f.source(flow, time.Now()).Flow == 0 {
		t.Error("the guard takes a registered phone for a stranger")
	}
}
