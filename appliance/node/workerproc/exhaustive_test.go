//go:build !race || soak

package workerproc

import (
	"bytes"
	"fmt"
	"strconv"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

//test:long
func TestACallStaysAtItsICSCF(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p, i1, i2 := twoNodes(w)
		tb := p.tables
		m, err := sipmsg.Parse(request(flowAt("n1", 1), "INVITE", "call"))
		if err != nil {
			t.Fatal(err)
		}
		report := func() { tb.report(w.conn("n1"), map[uint32]float64{i1: 0, i2: 0}) }
		report()
		for range 9 {
			if g, err := tb.route(state.ICSCF, m); err != nil || g != i1 {
				t.Fatalf("the call goes to %d, %v, want %d", g, err, i1)
			}
		}
		kept := 64 * 500 * time.Millisecond
		for _, tt := range []struct {
			after time.Duration
			want  bool
		}{{kept - time.Second, true}, {kept + time.Second, true}, {2*kept + time.Second, false}} {
			began := time.Now()
			tb.remember("other", i2)
			time.Sleep(tt.after)
			tb.remember("another", i2) // traffic ages the entries
			if _, ok := tb.Call("other"); ok != tt.want {
				t.Errorf("after %v it is known: %t, want %t", time.Since(began), ok, tt.want)
			}
		}
		sleep(time.Hour)
		if _, ok := tb.Call("another"); ok {
			t.Error("an hour without calls does not age the entries")
		}
	})
}

// Bad input (a flood of one kind, or with forged To tags and tokens): other senders and established
// calls are served without delay, and the process keeps its lease.
//
//test:long -run ^subscriptions$
func TestAFloodOfStrangersLeavesOthersServed(t *testing.T) {
	tagged := func(s *link.SIP) *link.SIP {
		s.Raw = bytes.Replace(s.Raw, []byte("To: <sip:alice@ims.test>"), []byte("To: <sip:alice@ims.test>;tag=b"), 1)
		return s
	}
	for _, tt := range []struct {
		name    string
		message func(group uint32, flow sipmsg.Flow, callID string) *link.SIP
	}{
		{"subscriptions", func(group uint32, flow sipmsg.Flow, callID string) *link.SIP {
			return frame(group, flow, "SUBSCRIBE", callID)
		}},
		{"calls", func(group uint32, flow sipmsg.Flow, callID string) *link.SIP {
			return frame(group, flow, "INVITE", callID)
		}},
		{"emergency calls", func(group uint32, flow sipmsg.Flow, callID string) *link.SIP {
			s := frame(group, flow, "INVITE", callID)
			s.Raw = bytes.Replace(s.Raw, []byte("sip:ims.test "), []byte("urn:service:sos "), 1)
			return s
		}},
		{"the end of calls that there are not", func(group uint32, flow sipmsg.Flow, callID string) *link.SIP {
			return tagged(frame(group, flow, "BYE", callID))
		}},
		{"messages with a forged token", func(group uint32, flow sipmsg.Flow, callID string) *link.SIP {
			return tagged(frame(group, flow, "MESSAGE", callID, "Route: <sip:c1aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa@192.0.2.10;lr>"))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in(t, func(t *testing.T, w *world) {
				p := w.begin(configuration(w.dir))
				g := w.served(p)[state.PCSCF]
				known := flowAt("n1", 5060)
				if resp := w.register(known, g, "r"); resp.Status() != 200 {
					t.Fatalf("REGISTER was answered %s", resp.Bytes())
				}
				route := "Route: <sip:" + p.tables.sealer.Load().Seal(token.Token{Mode: token.Binding, Group: g, Binding: 1}) + "@192.0.2.10;lr>"
				release := w.stuffed(p, 10_000, func(flow sipmsg.Flow, i int) *link.SIP {
					return tt.message(g, flow, fmt.Sprint("flood", i))
				})
				w.at("n2", func(f *fakeFront) { f.wire = nil })
				for _, s := range []*link.SIP{
					frame(g, known, "REGISTER", "again"), tagged(frame(g, known, "BYE", "bye", route)), frame(g, known, "INVITE", "call"),
					frame(g, known, "MESSAGE", "text"),
				} {
					if err := w.fronts["n2"].conn.SendSIP(s); err != nil {
						t.Fatal(err)
					}
				}
				sleep(10 * time.Millisecond)
				if n := w.fronts["n2"].conn.Queued(); n > 0 {
					t.Errorf("%d bytes wait in the link", n)
				}
				release()
				answers := w.answers()
				for call, want := range map[string]string{"again": "401", "bye": "481", "call": "404", "text": "404"} {
					if got := answers[call]; got != want {
						t.Errorf("%s was answered %q, want %s", call, got, want)
					}
				}
				sleep(time.Second)
				contains(t, p.log, "no lease", 0)
			})
		})
	}
}

// What strangers send, each request from another address, leaves little behind
// and nothing for long, whatever method they choose.
func TestFloodOfStrangersIsForgotten(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		e := p.engine(g)
		const n = 2000
		for _, method := range []string{"INVITE", "MESSAGE", "SUBSCRIBE", "OPTIONS", "BYE", "CANCEL", "ACK", "FOO"} {
			for i := range n / 4 {
				flow := flowAt("n1", uint16(1+i))
				for _, at := range *p.engines.Load() {
					p.deliver(at, request(flow, method, method+strconv.Itoa(i)), transaction.Peer{Flow: flow}, false)
				}
			}
			sleep(time.Second)
			if s, c := p.kept(); s+c != 0 {
				t.Errorf("%s leaves %d and %d transactions", method, s, c)
			}
		}
		for i := range n {
			flow := flowAt("n1", uint16(1+i))
			p.deliver(e, request(flow, "REGISTER", "r"+strconv.Itoa(i)), transaction.Peer{Flow: flow}, false)
		}
		sleep(time.Second)
		if s, _ := p.kept(); s == 0 || s > n {
			t.Errorf("REGISTER leaves %d transactions, want up to %d", s, n)
		}
		if used := e.layerCfg.Registering.Used(); used != 0 {
			t.Errorf("%d registrations are in progress", used)
		}
		sleep(time.Minute)
		if s, c := p.kept(); s+c != 0 {
			t.Errorf("after a minute there are %d and %d transactions", s, c)
		}
		if used := e.layerCfg.Refusals.Used(); used != 0 {
			t.Errorf("%d refusals are counted", used)
		}
	})
}
