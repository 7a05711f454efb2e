package transaction

import (
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"weak"

	"bellwether/cscf/sipmsg"
)

// RFC 7339 (§4): a client that offers loss-based overload control gets the reduction in its Via;
// other algorithms, and values that the client sets itself, are not echoed.
func TestOverloadControlIsAnsweredOnlyWhereItIsOffered(t *testing.T) {
	const answer = `;oc=20;oc-algo="loss";oc-validity=500;oc-seq=946684800.00000`
	for _, c := range []struct {
		name, offer string
		want        string // of the response's Via
	}{
		{"by loss", `;oc;oc-algo="loss"`, answer},
		{"by one of several", `;OC;oc-Algo="rate, LOSS"`, answer},
		{"nothing", "", ""},
		{"only another algorithm", `;oc;oc-algo="rate"`, ""},
		{"no algorithm", ";oc", ""},
		{"an algorithm alone", `;oc-algo="loss"`, ""},
		{"a list without quotes", ";oc;oc-algo=loss", ""},
		{"a list that is malformed", `;oc;oc-algo="loss,,x"`, ""},
		{"a word in the list that is none", `;oc;oc-algo="loss,\"x"`, ""},
		{"its own answer", `;oc=0;oc-algo="loss";oc-validity=0;oc-seq=9999999999.1`, ""},
		{"an offer with an answer", `;oc;oc-algo="loss";oc-seq=9999999999.1`, ""},
		{"the offer twice", `;oc;oc;oc-algo="loss"`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := testConfig
			cfg.Loss = func() int { return 20 }
			simulate(t, cfg, func(w *world) {
				w.request = func(r *Request) { r.Reply(200, "", nil) }
				w.receive(alice, call{method: "OPTIONS", via: "SIP/2.0/UDP 198.51.100.1:5062" + c.offer + ";x=1"}.String())
				via, _ := w.last(alice, "200 OPTIONS").TopVia()
				branch, _ := via.Params.Value("branch")
				if got, want := string(via.Params.Without("branch")), ";x=1"+c.want; got != want || branch == "" {
					t.Errorf("the Via of the answer has %s and branch %q, want %s", got, branch, want)
				}
			})
		})
	}
}

// RFC 7339 (§5.4, §5.6): overload control is hop by hop: the callee neither sees nor sets its
// parameters, and a late response carries the current value.
func TestOverloadControlIsNotPassedOn(t *testing.T) {
	for offer, want := range map[string]string{`;oc;oc-algo="loss"`: "30", "": ""} {
		cfg, loss := testConfig, 10
		cfg.Loss = func() int { return loss }
		simulate(t, cfg, func(w *world) {
			w.request = func(r *Request) { r.Forward(Forward{Groups: [][]Target{{{Message: r.Message.Clone(), To: bob}}}}) }
			w.receive(alice, call{via: "SIP/2.0/UDP 198.51.100.1:5062" + offer + ";x=1"}.String())
			invite := w.last(bob, "INVITE")
			if strings.Contains(string(invite.Bytes()), ";oc") {
				t.Errorf("the called party sees\n%s", invite.Bytes())
			}
			loss = 30
			for _, status := range []int{180, 200} {
				w.receive(bob, strings.Replace(string(invite.Response(status, "", "b").Bytes()), ";x=1", ";oc=100;oc=100;oc-validity=99999999;x=1", 1))
				via, _ := w.last(alice, strconv.Itoa(status)+" INVITE").TopVia()
				if got, _ := via.Params.Value("oc"); got != want || strings.Contains(string(via.Params), "99999999") {
					t.Errorf("after the offer %q a %d says %s", offer, status, via.Params)
				}
			}
		})
	}
}

func TestAPeerHearsWhenThereIsNoOverload(t *testing.T) {
	cfg := testConfig
	cfg.Loss = func() int { return 0 }
	simulate(t, cfg, func(w *world) {
		w.request = func(r *Request) { r.Reply(200, "", nil) }
		w.receive(alice, call{method: "OPTIONS", via: `SIP/2.0/UDP 198.51.100.1:5062;oc;oc-algo="loss"`}.String())
		via, _ := w.last(alice, "200 OPTIONS").TopVia()
		if !strings.Contains(string(via.Params), `;oc=0;oc-algo="loss";oc-validity=0;oc-seq=`) {
			t.Errorf("it is told %s", via.Params)
		}
	})
}

func TestARefusalSaysWhenToComeAgain(t *testing.T) {
	cfg := testConfig
	cfg.Loss = func() int { return 90 }
	simulate(t, cfg, func(w *world) {
		refused := func(via, branch string) *sipmsg.Message {
			t.Helper()
			m, err := sipmsg.Parse([]byte(call{via: via, branch: branch}.String()))
			if err != nil {
				t.Fatal(err)
			}
			Refuse(cfg, w, m, alice)
			return w.last(alice, "503 INVITE")
		}
		times := map[string]int{}
		for i := range 100 {
			branch := "z9hG4bK" + strconv.Itoa(i)
			first, _ := refused("", branch).Value(sipmsg.RetryAfter)
			if again, _ := refused("", branch).Value(sipmsg.RetryAfter); again != first {
				t.Errorf("a repeat is told %s in place of %s", again, first)
			}
			if !regexp.MustCompile(`^([5-9]|1[0-5])$`).MatchString(first) {
				t.Errorf("Retry-After is %q, want 5 to 15", first)
			}
			times[first]++
		}
		if len(times) < 8 {
			t.Errorf("everybody is to come at once: %v", times)
		}
		m := refused(`SIP/2.0/UDP 198.51.100.1:5062;oc;oc-algo="loss"`, "")
		if _, there := m.Value(sipmsg.RetryAfter); there {
			t.Error("a peer that sends less is told not to come at all")
		}
		if via, _ := m.TopVia(); !strings.Contains(string(via.Params), ";oc=90;") {
			t.Errorf("it is told %s", via.Params)
		}
		ack := call{method: "ACK", branch: "z9hG4bK7", toTag: refused("", "z9hG4bK7").ToTag()}
		sent := len(w.sent)
		w.receive(alice, ack.String())
		for _, method := range []string{"ACK", "CANCEL"} {
			m, _ := sipmsg.Parse([]byte(call{method: method}.String()))
			Refuse(cfg, w, m, alice)
		}
		if w.acks > 0 || len(w.sent) > sent {
			t.Errorf("%d ACKs of refusals came to the role, %d messages were sent", w.acks, len(w.sent)-sent)
		}
	})
}

func TestAnAnsweredInviteIsLetGoOf(t *testing.T) {
	simulate(t, testConfig, func(w *world) {
		var came, sent weak.Pointer[sipmsg.Message]
		w.request = func(r *Request) {
			m := r.Message.Clone()
			came, sent = weak.Make(r.Message), weak.Make(m)
			r.Forward(Forward{Groups: [][]Target{{{Message: m, To: bob}}}, Lost: func(Peer) { _ = m.CallID() }})
		}
		w.receive(alice, call{}.String())
		w.answer(bob, "INVITE", 200)
		runtime.GC()
		if _, clients := w.len(); clients != 1 || came.Value() != nil || sent.Value() != nil {
			t.Errorf("%d transactions wait for repeats, with the INVITE as it came (%p) and went (%p)", clients, came.Value(), sent.Value())
		}
	})
}

func TestAFullLayerStillEndsCalls(t *testing.T) {
	cfg := testConfig
	cfg.Max = 1
	simulate(t, cfg, func(w *world) {
		w.request = func(r *Request) { r.Reply(200, "", nil) }
		for i, c := range []call{{method: "MESSAGE"}, {method: "MESSAGE"}, {method: "BYE", toTag: "b"}} {
			c.branch = "z9hG4bK" + strconv.Itoa(i)
			w.receive(alice, c.String())
		}
		w.expect(`
			0.0 > alice 200 MESSAGE
			0.0 > alice 503 MESSAGE
			0.0 > alice 200 BYE`)
	})
}
