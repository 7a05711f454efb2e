package front

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
)

func registerOf(callID any, headers ...string) string {
	return message("REGISTER sip:ims.test SIP/2.0", append(headers, "To: <sip:alice@ims.test>", fmt.Sprint("Call-ID: ", callID))...)
}

// answerAll responds to what a worker gets, until that was so many REGISTERs.
func answerAll(t *testing.T, f *Front, w *process, registers int) {
	t.Helper()
	for range registers {
		s := w.next(t)
		m, err := sipmsg.Parse(s.Raw)
		must(t, err)
		f.FromWorker(nil, &link.SIP{From: s.To, Epoch: s.Epoch, Entry: 'p', Flow: s.Flow, Raw: m.Response(200, "", "t").Bytes()})
	}
}

func TestACallOvertakesTheRegistersOfItsFlowOnEveryTransport(t *testing.T) {
	const registers = 100
	for name, open := range map[string]func(t *testing.T) (*Front, func(string)){
		"UDP": func(t *testing.T) (*Front, func(string)) {
			f, ph := newFront(t, newCluster(t)), newPhone(t)
			return f, func(m string) { ph.send(f.Addr('p'), m) }
		},
		"TCP": func(t *testing.T) (*Front, func(string)) {
			f, _ := newStreamFront(t, Streams{})
			return f, dialFront(t, f.Addr('p')).write
		},
		"IPsec": func(t *testing.T) (*Front, func(string)) {
			f, esp, flow := protectedFront(t, nil)
			esp.datagrams = make(chan []byte, registers)
			return f, func(m string) { f.Datagram(ipsec.IDOf(flow), []byte(m)) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, send := open(t)
			w := connect(t, f, p1, p2)
			for i := range registers {
				send(registerOf(i))
			}
			send(message("INVITE urn:service:sos SIP/2.0"))
			var before []link.SIP
			for s := w.next(t); !strings.HasPrefix(string(s.Raw), "INVITE"); s = w.next(t) {
				before = append(before, s)
			}
			if len(before) == 0 || len(before) > registers/2 {
				t.Errorf("%d of %d REGISTERs are before the call", len(before), registers)
			}
			for _, s := range before {
				w.got <- s
			}
			answerAll(t, f, w, registers)
			if s := f.Backlog(); s.Waiting > 0 || s.Refused > 0 {
				t.Errorf("afterwards: %+v", s)
			}
		})
	}
}

func TestARegisterThatWaitsCostsItsSourceNothingAndIsRefusedInTime(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f := newFront(t, newCluster(t))
		w := connect(t, f, p1, p2)
		r, ph := settled(f), newPhone(t)
		r.at = f.places.entry('p')
		f.guard.SetLimits(guard.Config{Messages: guard.Rate{PerSecond: 1, Burst: 10}, Strangers: guard.Rate{PerSecond: 1, Burst: 1}, Ban: time.Minute})
		f.guard.Stranger(guard.Source{Addr: netip.MustParseAddr("192.0.2.1")}, false, r.now) // other strangers have had their share
		f.guard.Registration(r.now.Add(time.Hour))                                           // and that of registrations, for long
		for range 1000 {
			r.datagram([]byte(registerOf("waits")), ph.addr)
		}
		r.datagram([]byte(message("INVITE urn:service:sos SIP/2.0")), ph.addr)
		if s := w.next(t); !strings.HasPrefix(string(s.Raw), "INVITE") || f.Backlog().Waiting != 1 {
			t.Errorf("the worker got %.20q, want the emergency call; %+v", s.Raw, f.Backlog())
		}
		time.Sleep(backlog.MaxWait + 2*time.Second)
		resp, _ := ph.receive()
		if _, later := resp.Value(sipmsg.RetryAfter); resp.Status() != 503 || !later || f.Stats().Refused["overload-register"] != 1 {
			t.Errorf("the phone got\n%s\nrefused: %v", resp.Bytes(), f.Stats().Refused)
		}
	})
}

func TestARegisterThatTheFrontDropsFreesItsPlace(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f := newFront(t, newCluster(t)) // its leader reserves nothing
		connect(t, f, p1, p2)
		r := settled(f)
		r.datagram([]byte(message("REGISTER sip:ims.test SIP/2.0", "To: <sip:dora@ims.test>")), newPhone(t).addr)
		time.Sleep(reserveWait + time.Millisecond)
		if dropped := f.Stats().Dropped["reserve-failed"]; dropped != 1 || f.Backlog().InProgress != 0 {
			t.Errorf("%d are dropped; %+v", dropped, f.Backlog())
		}
	})
}

func TestRegistersOverTCPKeepToTheWindowWhileTheirWorkerIsAway(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f, _ := newStreamFront(t, Streams{})
		time.Sleep(pacedAfterOpen)
		for i := range 200 {
			dialFront(t, f.Addr('p')).write(registerOf(i))
		}
		time.Sleep(500 * time.Millisecond)
		w := connect(t, f, p1, p2)
		time.Sleep(time.Second)
		if s := f.Backlog(); len(w.got) == 0 || s.InProgress+s.Waiting != 200 || s.Waiting < 150 {
			t.Errorf("the worker got %d; %+v", len(w.got), s)
		}
	})
}

func TestABanStopsWhatWaits(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f := newFront(t, newCluster(t))
		w, ph := connect(t, f, p1, p2), newPhone(t)
		for i := range 30 {
			ph.send(f.Addr('p'), registerOf(i))
		}
		time.Sleep(100 * time.Millisecond)
		f.guard.SetRules([]guard.Rule{{Prefix: netip.PrefixFrom(ph.addr.Addr(), 32)}}, nil)
		passed := len(w.got)
		answerAll(t, f, w, passed)
		time.Sleep(time.Second)
		if banned := f.Stats().Refused["banned"]; len(w.got) > 0 || banned == 0 || f.Backlog().Waiting > 0 {
			t.Errorf("%d have passed before the ban, and %d after it; %d are refused", passed, len(w.got), banned)
		}
	})
}

func TestARefreshOvertakesNewPhonesAndSubscriptionsWait(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f := newFront(t, newCluster(t))
		w, r, known := connect(t, f, p1, p2), settled(f), newPhone(t)
		r.at = f.places.entry('p')
		f.Bind(known.flow(f, 'p'), p1, time.Now().Add(time.Minute))
		for i := range byte(30) {
			r.datagram([]byte(registerOf(i)), netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 1, 1 + i}), 5060))
		}
		time.Sleep(100 * time.Millisecond)
		for len(w.got) > 0 {
			w.next(t)
		}
		known.send(f.Addr('p'), message("SUBSCRIBE sip:bob@ims.test SIP/2.0", "Call-ID: lamp"))
		known.send(f.Addr('p'), registerOf("refresh"))
		time.Sleep(200 * time.Millisecond)
		if got := w.next(t); !strings.Contains(string(got.Raw), "Call-ID: refresh") || len(w.got) > 0 {
			t.Errorf("the worker got this, and %d more:\n%s", len(w.got), got.Raw)
		}
	})
}

func TestAccountsThatHaveWaitedShareTheReservationOfTheirConnection(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f, _ := newStreamFront(t, Streams{})
		f.cluster.(*cluster).reserve = func(context.Context, state.Kind, string) (state.GroupID, error) {
			time.Sleep(10 * time.Millisecond)
			return p1, nil
		}
		w := connect(t, f, p1, p2)
		time.Sleep(pacedAfterOpen)
		c := dialFront(t, f.Addr('p'))
		for i := range 16 {
			c.write(registerOf(i))
		}
		time.Sleep(time.Millisecond)
		c = dialFront(t, f.Addr('p'))
		for i := range 16 {
			c.write(message("REGISTER sip:ims.test SIP/2.0", "To: <sip:dora@ims.test>", fmt.Sprint("Call-ID: gateway", i)))
		}
		time.Sleep(time.Millisecond)
		answerAll(t, f, w, 32)
	})
}
