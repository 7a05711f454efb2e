package front

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/controller/link"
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
