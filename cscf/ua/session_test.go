package ua_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

const (
	reliably = "Require: 100rel"
	fork     = "To: <sip:peer@ims.test>;tag=fork"
)

func TestTheCaller(t *testing.T) {
	run(t, map[string]func(*world){
		"each fork's reliable responses get one PRACK, and the answer is that of the fork that wins": func(w *world) {
			w.dial()
			for _, rseq := range []string{"7", "7", "9", "8"} {
				w.respond("INVITE", 183, "phone", reliably, "RSeq: "+rseq)
			}
			w.last("PRACK", "RAck: 8 1 INVITE", "CSeq: 3 ")
			w.respond("INVITE", 183, "fork", reliably, "RSeq: 1", fork)
			w.respond("INVITE", 200, "")
			w.respond("INVITE", 200, "", fork)
			w.want("PRACK", "PRACK", "PRACK", "ACK", "established", "ACK", "BYE")
			w.wantRemote("phone")
			w.last("BYE", "tag=fork")
			w.Hangup()
			w.last("BYE", "tag=peer", "CSeq: 4 ")
		},
		"an UPDATE in the early dialog outlasts the SDP of the 2xx": func(w *world) {
			w.dial()
			w.respond("INVITE", 180, "")
			w.request("UPDATE", "too early")
			w.respond("INVITE", 183, "announcement", reliably, "RSeq: 1")
			w.request("UPDATE", "phone")
			w.respond("INVITE", 200, "announcement")
			w.want("491", "PRACK", "200", "ACK", "established")
			w.wantRemote("phone")
		},
		"a challenge, a 422 and a 488 are each answered once": func(w *world) {
			w.dial()
			w.respond("INVITE", 407, "", `Proxy-Authenticate: Digest realm="ims.test", nonce="n"`)
			w.last("INVITE", `username="ua"`)
			w.respond("INVITE", 422, "", "Min-SE: 3600")
			w.respond("INVITE", 488, "")
			w.last("INVITE", "Min-SE: 3600", "Session-Expires: 3600", "other offer", "CSeq: 4 ")
			w.respond("INVITE", 488, "")
			w.want("ACK", "INVITE", "ACK", "INVITE", "ACK", "INVITE", "ACK", string(ua.Refused), "closed")
		},
		"an answer that crosses the CANCEL gets a BYE": func(w *world) {
			w.dial()
			w.Hangup()
			w.respond("INVITE", 180, "")
			w.respond("INVITE", 200, "phone")
			w.respond("BYE", 200, "")
			w.want("CANCEL", "ACK", "BYE", "closed")
		},
		"a callee cannot cause transactions without end": func(w *world) {
			w.dial()
			for i := range 500 {
				w.respond("INVITE", 180, "", reliably, fmt.Sprint("RSeq: ", i+1))
			}
			for i := range 500 {
				w.respond("INVITE", 200, "phone", fmt.Sprint(fork, i))
			}
			if _, clients := w.layer.Len(); clients > 100 {
				w.Errorf("%d client transactions", clients)
			}
		},
		"a silent callee ends the session": func(w *world) {
			w.dial()
			w.wait(32 * time.Second)
			w.want(string(ua.Refused), "closed")
		},
	})
}

func TestTheCallee(t *testing.T) {
	rack := func(w *world, status string) string {
		return fmt.Sprint("RAck: ", ua.RSeq(w.last(status, reliably)), " 1 INVITE")
	}
	run(t, map[string]func(*world){
		"the 2xx waits for the PRACK": func(w *world) {
			w.request("INVITE", "phone", reliably)
			w.Progress(183)
			w.Answer()
			w.wait(time.Second)
			w.request("PRACK", "", "RAck: 0 1 INVITE")
			w.request("PRACK", "", rack(w, "183"))
			w.want("183", "183", "481", "200", "200")
			w.last("183", "answer")
			w.last("200", "1 INVITE", "Content-Length: 0")
		},
		"a late offer is answered in the PRACK": func(w *world) {
			w.request("INVITE", "", reliably)
			w.Progress(180)
			w.last("180", "offer")
			w.request("PRACK", "phone", rack(w, "180"))
			w.Answer()
			w.request("ACK", "", "CSeq: 1 ACK")
			w.want("180", "200", "200", "established")
			w.wantRemote("phone")
		},
		"without a PRACK the INVITE is refused": func(w *world) {
			w.request("INVITE", "phone", reliably)
			w.Progress(180)
			w.wait(32 * time.Second)
			w.last("504")
		},
		"without an ACK the call gets a BYE": func(w *world) {
			w.request("INVITE", "phone")
			w.Answer()
			w.wait(32 * time.Second)
			w.want(append(slices.Repeat([]string{"200"}, 11), string(ua.NoACK), "BYE")...)
		},
		"its own BYE waits for the ACK": func(w *world) {
			w.request("INVITE", "phone")
			w.Answer()
			w.Hangup()
			w.want("200")
			w.request("ACK", "")
			w.want("BYE")
		},
		"a re-INVITE shows that the 2xx has arrived, though its ACK is lost": func(w *world) {
			w.request("INVITE", "phone")
			w.Answer()
			w.request("INVITE", "hold")
			w.request("ACK", "")
			w.wait(time.Hour)
			w.want("200", "200", "established")
		},
		"a request that is refused leaves the call as it was": func(w *world) {
			w.accept()
			w.request("INVITE", "bad")
			w.request("INVITE", "hold", "Require: timer, precondition")
			w.request("INVITE", "hold", "Content-Type: text/plain")
			w.request("UPDATE", "hold", "Supported: timer", "Session-Expires: 89")
			w.request("UPDATE", "hold", "CSeq: 1 UPDATE")
			w.request("PUBLISH", "")
			w.request("BYE", "", "From: <sip:eve@ims.test>;tag=eve")
			w.wait(time.Hour)
			w.want("488", "420", "415", "422", "500", "405", "481")
			w.wantRemote("phone")
		},
		"only its own tags replace a session": func(w *world) {
			w.accept()
			tag := w.State().Dialog.LocalTag
			for value, want := range map[string]bool{
				"call;from-tag=peer;to-tag=" + tag: true, "call;to-tag=peer;from-tag=" + tag: false,
				"call;early-only;from-tag=peer;to-tag=" + tag: false, "call": false,
			} {
				if w.ReplacedBy(ua.ParseReplaces(value)) != want {
					w.Errorf("%s: want %v", value, want)
				}
			}
		},
	})
}

func TestSessionTimers(t *testing.T) {
	run(t, map[string]func(*world){
		"a session that the peer does not refresh ends": func(w *world) {
			w.accept("Supported: timer", "Session-Expires: 120")
			w.wait(time.Minute)
			w.request("UPDATE", "", "Supported: timer", "Session-Expires: 120")
			w.wait(88*time.Second - 1)
			w.want("200")
			w.wait(1)
			w.want(string(ua.Expired), "BYE")
		},
		"a peer that refuses UPDATE is refreshed with the same SDP": func(w *world) {
			w.dial()
			w.respond("INVITE", 200, "phone", "Session-Expires: 90;refresher=uac", "Allow: UPDATE")
			w.wait(45 * time.Second)
			w.respond("UPDATE", 405, "")
			w.wait(3 * time.Second)
			w.last("INVITE", "Session-Expires: 90;refresher=uac", "first offer")
			w.respond("INVITE", 200, "phone")
			w.wait(45 * time.Second)
			w.respond("INVITE", 481, "")
			w.want("ACK", "established", "UPDATE", "INVITE", "ACK", "INVITE", "ACK", string(ua.Expired), "BYE")
		},
	})
}

func TestASuccessorContinuesTheSession(t *testing.T) {
	run(t, map[string]func(*world){
		"it keeps the timer, and waits out glare": func(w *world) {
			w.accept("Session-Expires: 120", "Allow: UPDATE")
			w.failOver()
			w.request("INVITE", "hold")
			w.respond("INVITE", 491, "")
			w.wait(2 * time.Second)
			w.respond("INVITE", 200, "moved")
			w.respond("INVITE", 200, "moved")
			w.wait(time.Minute)
			w.want("INVITE", "491", "ACK", "INVITE", "ACK", "ACK", "UPDATE")
			w.wantRemote("moved")
		},
		"it repeats the 2xx, also to the INVITE's retransmission, before its re-INVITE": func(w *world) {
			w.request("INVITE", "")
			w.Answer()
			w.failOver()
			w.cseq--
			w.request("INVITE", "", "To: <sip:ua@ims.test>")
			w.request("ACK", "phone")
			w.want("200", "200", "200", "established", "INVITE")
			w.wantRemote("phone")
		},
		"it repeats the 2xx to a re-INVITE until its ACK": func(w *world) {
			w.accept()
			w.request("INVITE", "hold")
			w.failOver()
			w.want("200", "200")
			w.request("ACK", "")
			w.failOver()
			w.want("INVITE", "ACK", "INVITE")
		},
		"it acknowledges the 2xx to its predecessor's re-INVITE": func(w *world) {
			w.accept()
			w.Reinvite()
			ok := w.last("INVITE").Response(200, "", "")
			w.failOver()
			w.deliver(ok, "phone")
			w.last("ACK", "CSeq: 1 ")
		},
		"it repeats the last NOTIFY of a transfer until that is answered": func(w *world) {
			w.accept()
			w.request("REFER", "", "Refer-To: <sip:bob@ims.test>")
			w.respond("NOTIFY", 200, "")
			w.Notify(ua.Referral{CSeq: 2}, 486, nil)
			w.want("202", "NOTIFY", "NOTIFY")
			w.failOver()
			w.wait(0)
			w.want("INVITE", "NOTIFY")
			w.last("NOTIFY", "refer;id=2", "terminated", "SIP/2.0 486")
			w.respond("NOTIFY", 200, "")
			w.failOver()
			w.wait(0)
			w.want("ACK", "INVITE")
		},
		"it gets the result of a REFER": func(w *world) {
			w.accept()
			w.Refer("sip:bob@ims.test", "")
			w.respond("REFER", 202, "")
			w.failOver()
			w.request("NOTIFY", "SIP/2.0 486 Busy Here\r\n", "Event: refer", "Content-Type: message/sipfrag")
			w.want("REFER", "INVITE", "200", "referred: the target answered 486")
		},
	})
}

// The peer's repeated 2xx need not reach a successor, and the first messages of one may be lost while
// a proxy fails over too. Whatever the peer makes of the re-INVITE, it gets the ACK that it waits for.
func TestASuccessorRepeatsALostACK(t *testing.T) {
	// Each leaves the peer waiting for the ACK of the last INVITE.
	moments := map[string]func(*world){
		"before the ACK is saved": func(w *world) {
			w.dial()
			w.respond("INVITE", 183, "phone", reliably, "RSeq: 1")
			w.respond("INVITE", 200, "")
			st := w.State()
			st.Phase, st.ACKs, st.Dialog.CSeq = ua.Answered, nil, 1
			w.stored, _ = cbor.Marshal(st)
		},
		"after the answer": func(w *world) {
			w.dial()
			w.respond("INVITE", 200, "phone")
			w.Send("INFO", func(*sipmsg.Message) {}, nil)
		},
		"during a re-INVITE": func(w *world) {
			w.accept()
			w.Reinvite()
		},
		"after a re-INVITE": func(w *world) {
			w.accept()
			w.Reinvite()
			w.respond("INVITE", 200, "phone")
		},
	}
	for moment, reach := range moments {
		for _, status := range []int{200, 491, 500} {
			for failovers := 1; failovers <= 2; failovers++ {
				t.Run(fmt.Sprintf("%s, %d failovers, %d", moment, failovers, status), func(t *testing.T) {
					w := newWorld(t)
					reach(w)
					cseq, _ := w.last("INVITE").CSeq()
					for range failovers {
						w.failOver()
					}
					lost := len(w.sent)
					w.respond("INVITE", status, "phone")
					if !slices.ContainsFunc(w.sent[lost:], func(m *sipmsg.Message) bool {
						n, method := m.CSeq()
						return n == cseq && method == "ACK"
					}) {
						t.Errorf("no ACK with the CSeq %d follows the response: %q", cseq, w.seen)
					}
				})
			}
		}
	}
}

// Whatever a peer sends in whatever order, a session sends valid messages, and closes after Hangup.
func FuzzSession(f *testing.F) {
	for i, header := range []string{"Session-Expires: 99999999999;refresher", "RSeq: 4294967295", "Min-SE: 100", reliably, "Refer-To: <sip:a@b?replaces=%zz&Replaces=;;%0d>"} {
		f.Add(i%2 == 0, header, []byte{14, 7, 8, 13, 1, 16, 1, 2, 3, 4, 5, 12, 9, 15, 10, 6})
	}
	f.Fuzz(func(t *testing.T, caller bool, header string, steps []byte) {
		name, _, _ := strings.Cut(header, ": ")
		if h := sipmsg.HeaderNamed(name); h >= sipmsg.ViaHeader && h <= sipmsg.RecordRoute { // the transport judges these
			header = "Subject: x"
		}
		w := newWorld(t)
		if caller {
			w.dial()
		} else {
			w.request("INVITE", "phone", header)
		}
		for _, step := range steps[:min(len(steps), 64)] {
			w.step(int(step%16), []string{"phone", "", "bad"}[step/16%3], header)
		}
		w.Hangup()
		w.wait(time.Hour)
		if servers, clients := w.layer.Len(); !w.Closed() || servers+clients > 0 {
			t.Errorf("the session is not closed, or has left %d transactions: %q", servers+clients, w.seen)
		}
	})
}

func (w *world) step(n int, body, header string) {
	switch {
	case !w.begun:
	case n < 7:
		w.request([]string{"INVITE", "ACK", "UPDATE", "PRACK", "REFER", "NOTIFY", "BYE"}[n], body, header)
	case n >= 12:
		[]func(){w.Reinvite, w.Answer, func() { w.Progress(183) }, func() { w.wait(20 * time.Second) }}[n-12]()
	case slices.ContainsFunc(w.sent, func(m *sipmsg.Message) bool { return m.Method() == "INVITE" }):
		w.respond("INVITE", []int{183, 200, 491, 422, 302}[n-7], body, header)
	}
}
