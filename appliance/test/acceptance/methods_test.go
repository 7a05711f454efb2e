//go:build integration || soak

package acceptance

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// hop is a message between a worker and somebody else.
type hop struct {
	*sipmsg.Message
	worker string
	sent   bool   // by the worker
	far    string // the other end: an address, or a worker
}

// count lists the messages of a worker, each once, that belong to the caller's half of
// a call, since the worker may serve both phones: those between it and the caller, and
// requests that it sent on to another worker with what was answered.
func count(all []hop, caller, called *phone.Phone) []string {
	var out []string
	for _, h := range all {
		number, method := h.CSeq()
		if h.far == called.Addr().String() || h.far != caller.Addr().String() && method != "REGISTER" && h.worker != "i1" && h.IsRequest() != h.sent {
			continue
		}
		via, _ := h.TopVia()
		out = append(out, fmt.Sprint(number, " ", method, " ", h.Status(), " ", via.Branch(), " ", h.sent))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// handled lists the messages of a Call-ID that a worker received and sent.
func handled(t *testing.T, c *localcluster.Cluster, callID, worker string) (out []hop) {
	t.Helper()
	var trace api.Trace
	eventually.NoError(t, soak.Timeout(20*time.Second), func() (err error) { // a busy process counts as silent
		trace, err = c.Nodes[0].Admin.Trace(within(t, 20*time.Second), api.TraceQuery{CallID: callID})
		if err == nil && trace.Silent > 0 {
			err = fmt.Errorf("trace %s: %d nodes are silent", callID, trace.Silent)
		}
		return err
	})
	for _, h := range trace.Messages {
		m, err := sipmsg.Parse(h.Wire())
		if err != nil {
			t.Fatal(err)
		}
		switch worker {
		case h.From.Worker:
			out = append(out, hop{m, worker, true, cmp.Or(h.To.Worker, h.To.Address)})
		case h.To.Worker:
			out = append(out, hop{m, worker, false, cmp.Or(h.From.Worker, h.From.Address)})
		}
	}
	return out
}

// straight lists those of them that a capture shows at the worker's own port.
func straight(all []datagram, callID, worker string, own netip.AddrPort) (out []hop) {
	for _, d := range all {
		m, err := sipmsg.Parse(d.payload)
		if err != nil || m.CallID() != callID {
			continue
		}
		switch own {
		case d.from:
			out = append(out, hop{m, worker, true, d.to.String()})
		case d.to:
			out = append(out, hop{m, worker, false, d.from.String()})
		}
	}
	return out
}

// TestWhatFrontsRelayByEachMethod counts it for one proxied call and for a registration
// with a challenge, with one kind of worker on each node: hops inside a worker process
// reach no wire. By method two the front has the INVITE, 100, 180 and 200 of the
// caller, and the requests and answers of a phone that registers.
//
//test:soak
func TestWhatFrontsRelayByEachMethod(t *testing.T) {
	c := start(t, workersOf{"n1": {"p1"}, "n2": {"i1"}, "n3": {"s1"}}, nil)
	at := freshNet()
	capture := startCapture(t, "udp and (port 5060 or port 5070 or port 4070)")
	for i, tt := range []struct {
		method                      string
		call, registration, atICSCF int
	}{
		{"one", 14, 8, 8},
		{"two", 4, 4, 4},
		{"one", 14, 8, 8},
	} {
		t.Run(fmt.Sprintf("%d: method %s", i+1, tt.method), func(t *testing.T) {
			for _, kind := range []string{"p-cscf", "i-cscf", "s-cscf"} {
				cli(t, c.Nodes[1], "cluster", "method", kind, tt.method)
			}
			users := subscribe(t, c, fmt.Sprintf("method%d", i), 2)
			ctx := within(t, 40*time.Second)
			var phones []*phone.Phone
			for n, u := range users {
				p := newPhone(t, c.Node("n1"), u, func(cfg *phone.Config) { cfg.LocalIP = at(10*i + n + 1) })
				if err := p.Register(ctx); err != nil {
					t.Fatal(err)
				}
				phones = append(phones, p)
			}
			caller := phones[0]
			r, err := caller.Call(ctx, "sip:"+users[1]+"@"+domain, phone.CallOptions{Hold: 100 * time.Millisecond})
			if err != nil || r.Status != 200 || r.Err != nil {
				t.Fatalf("call: %+v, %v", r, err)
			}
			registration := ""
			capture.wait(t, "the end of the call", func(d datagram) bool {
				if d.from == caller.Addr() && strings.HasPrefix(string(d.payload), "REGISTER") {
					m, _ := sipmsg.Parse(d.payload)
					registration = m.CallID()
				}
				return d.to == caller.Addr() && strings.Contains(string(d.payload), " BYE\r\n") && strings.Contains(string(d.payload), "200 OK")
			})
			for _, x := range []struct {
				what, callID, worker string
				own                  netip.AddrPort
				relayed              int
			}{
				{"a call at the P-CSCF", r.CallID, "p1", netip.AddrPortFrom(c.Node("n1").Address, 5070), tt.call},
				{"a registration at the P-CSCF", registration, "p1", netip.AddrPortFrom(c.Node("n1").Address, 5070), tt.registration},
				{"a call at the I-CSCF", r.CallID, "i1", netip.AddrPortFrom(c.Node("n2").Address, 4070), tt.atICSCF},
				{"a registration at the I-CSCF", registration, "i1", netip.AddrPortFrom(c.Node("n2").Address, 4070), tt.registration},
			} {
				eventually.Empty(t, soak.Timeout(10*time.Second), func() string { // a message is noted after it has left
					all := count(handled(t, c, x.callID, x.worker), caller, phones[1])
					past := count(straight(capture.datagrams(), x.callID, x.worker, x.own), caller, phones[1])
					if got := len(all) - len(past); got != x.relayed {
						return fmt.Sprintf("of %s fronts relay %d messages of %d, want %d; the others:\n%s\nall:\n%s",
							x.what, got, len(all), x.relayed, strings.Join(past, "\n"), strings.Join(all, "\n"))
					}
					return ""
				})
			}
		})
	}
}

// TestCallsGoOnWhileTheMethodChanges: while one rings, and while another one talks,
// back and forth. Each is put on hold and taken back after the change, over UDP, where
// the phone may know a port of its P-CSCF's worker process, and over TCP.
func TestCallsGoOnWhileTheMethodChanges(t *testing.T) {
	c := start(t, usual, nil)
	methods := []string{"two", "one", "two"}
	users := subscribe(t, c, "switched", 4*len(methods))
	at := freshNet()
	ctx := within(t, 60*time.Second)
	phones := make([]*phone.Phone, len(users))
	for i, u := range users {
		phones[i] = newPhone(t, c.Nodes[i%2], u, func(cfg *phone.Config) {
			cfg.LocalIP, cfg.Ring = at(i+1), 500*time.Millisecond
			if i%4 > 1 {
				cfg.Transport = sipmsg.TCP
			}
		})
		if err := phones[i].Register(ctx); err != nil {
			t.Fatal(err)
		}
	}

	type ended struct {
		phone.Result
		err error
	}
	var talks []*phone.Talk
	over := make(chan ended, len(users))
	for i, method := range methods {
		rings, up := make(chan struct{}, 8), make(chan *phone.Talk, 2)
		for _, n := range []int{4 * i, 4*i + 2} {
			go func() {
				r, err := phones[n].Call(ctx, "sip:"+users[n+1]+"@"+domain, phone.CallOptions{
					OnRinging: func() { rings <- struct{}{} },
					OnTalk:    func(k *phone.Talk) { up <- k },
				})
				over <- ended{r, err}
			}()
		}
		select {
		case <-rings:
		case r := <-over:
			t.Fatalf("a call ended before the method became %s: %+v, %v", method, r.Result, r.err)
		}
		for _, kind := range []string{"p-cscf", "i-cscf", "s-cscf"} {
			cli(t, c.Nodes[1], "cluster", "method", kind, method)
		}
		for range 2 {
			select {
			case k := <-up:
				talks = append(talks, k)
			case r := <-over:
				t.Fatalf("a call ended while the method became %s: %+v, %v", method, r.Result, r.err)
			}
		}
		for _, k := range talks { // also those of before
			if err := errors.Join(k.Hold(ctx), k.Resume(ctx)); err != nil {
				t.Errorf("by method %s: %v", method, err)
			}
		}
	}
	for _, k := range talks {
		eventually.Empty(t, soak.Timeout(10*time.Second), func() string { // hold and resume can take less than one packet's time
			if k.RTPReceived() == 0 {
				return "no RTP arrives from " + k.Peer
			}
			return ""
		})
		k.HangUp()
	}
	for range talks {
		if r := <-over; r.err != nil || r.Err != nil || r.Status != 200 || r.RTPReceived == 0 {
			t.Errorf("a call ended with %+v, %v", r.Result, r.err)
		}
	}
}
