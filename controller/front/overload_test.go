package front

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/controller/link"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// settled is a reader of the P entry, which has been there for long. Its time stands still.
func settled(f *Front) *receiver {
	f.guard.SetLimits(guard.Config{})
	l := f.places.entry('p')
	at := listener{kind: l.kind, id: l.id, addr: l.addr, sockets: l.sockets, count: l.count}
	at.registers.count = maxCoalesced // as in a flood
	r := &receiver{Front: f, at: &at, socket: at.sockets[0]}
	r.refresh()
	return r
}

func TestOverloadIsRefusedBeforeALinkIsUsed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f := newFront(t, newCluster(t))
		w := connect(t, f, p1, p2)
		r, known, stranger := settled(f), newPhone(t), newPhone(t)
		f.Bind(known.flow(f, 'p'), p1, time.Now().Add(time.Hour))
		var last *sipmsg.Message
		fate := func(from *phone, method, callID string, headers ...string) string {
			t.Helper()
			if !strings.Contains(method, " ") {
				method += " sip:bob@ims.test"
			}
			before := f.Stats()
			r.datagram([]byte(message(method+" SIP/2.0", append(headers, "Call-ID: "+callID)...)), from.addr)
			switch after := f.Stats(); {
			case after.Delivered > before.Delivered:
				w.next(t)
				return "delivered"
			case after.Replied[503] == before.Replied[503]:
				return "silence"
			}
			last, _ = from.receive()
			if via, _ := last.TopVia(); via.Params.Has("oc") {
				loss, _ := via.Params.Value("oc")
				return "less by " + loss
			}
			_, later := last.Value(sipmsg.RetryAfter)
			return fmt.Sprint("later ", later)
		}
		check := func(what, got, want string) {
			t.Helper()
			if got != want {
				t.Errorf("%s: %s, want %s", what, got, want)
			}
		}
		const refused, alice, tagged = "later true", "To: <sip:alice@ims.test>", "To: <sip:bob@ims.test>;tag="
		route := "Route: <sip:" + seal(t, token.Binding, p1) + "@127.0.0.1;lr>"
		classes := eventrouter.Classes(0).With(eventrouter.Invite).With(eventrouter.Register).With(eventrouter.Message)

		check("a call before", fate(known, "INVITE", "old"), "delivered")
		f.Overload("a", classes, 40)
		check("a registration at another node", fate(stranger, "REGISTER", "begun", alice), "delivered")
		f.Overload("b", classes, 40)
		for i := range 50 {
			check("the ration of a phone", fate(known, "INVITE", fmt.Sprint("ration", i)), "delivered")
			check("that of a stranger", fate(stranger, "INVITE", fmt.Sprint("strange", i), "From: <sip:alice@ims.test>;tag=f"), "delivered")
		}
		check("a call", fate(known, "INVITE", "new"), refused)
		modest := newPhone(t)
		f.Bind(modest.flow(f, 'p'), p1, time.Now().Add(time.Hour))
		check("one of a phone that sends little", fate(modest, "INVITE", "modest"), "delivered")
		check("the ACK of that", fate(known, "ACK", "new", tagged+last.ToTag()), "silence")
		check("a peer with overload control", fate(known, "INVITE", "oc", `Via: SIP/2.0/UDP 127.0.0.1;rport;branch=z9hG4bK1;oc;oc-algo="loss"`), "less by 40")
		check("a repeat of what is under way", fate(known, "INVITE", "old"), "delivered")
		check("its CANCEL", fate(known, "CANCEL", "old"), "delivered")
		check("the end of a call", fate(known, "BYE", "up", route, tagged+"b"), "delivered")
		check("holding one", fate(stranger, "INVITE", "held", route, tagged+"b"), "delivered")
		check("an invented To tag", fate(known, "BYE", "invented", tagged+"b"), refused)
		check("a token without a dialog", fate(known, "INVITE", "tokened", route), refused)
		check("an emergency call", fate(stranger, "INVITE urn:service:sos", "sos"), "delivered")
		check("registering again", fate(known, "REGISTER", "again"), "delivered")
		check("the answer to a challenge", fate(stranger, "REGISTER", "begun", alice, "CSeq: 2 REGISTER"), "delivered")
		check("a repeat of that", fate(stranger, "REGISTER", "begun", alice, "CSeq: 2 REGISTER"), "delivered")
		check("a first registration, which only the backlog delays", fate(newPhone(t), "REGISTER", "first", alice), "delivered")
		wantStats(t, f.Stats, func(s Stats) bool { return s.Refused["overload-invite"] == 3 })

		f.Overload("a", classes, 0)
		check("a peer that is not told to send less", fate(known, "INVITE", "oc", `Via: SIP/2.0/UDP 127.0.0.1;rport;branch=z9hG4bK1;oc;oc-algo="loss"`), refused)
		f.Overload("a", 0, 0)
		check("a call when it is over", fate(known, "INVITE", "over"), "delivered")
		f.Overload("a", classes, 40)
		r.at.opened = r.now
		check("a call at an address that has just come", fate(known, "INVITE", "moved"), "delivered")
		r.at.opened, r.now = time.Time{}, time.Now().Add(2*gateFor)
		check("a call when the process says nothing more", fate(known, "INVITE", "mute"), "delivered")
	})
}

// Bad input (a worker that stops reading its link): its queue is bounded, messages of established
// calls are dropped last, and other workers are served.
func TestAWorkerThatDoesNotReadHoldsUpNobody(t *testing.T) {
	f := newFront(t, newCluster(t))
	const room = 64 << 10
	near, _ := net.Pipe()
	deaf := link.New(near, nearEnd{f}, link.Options{QueueBytes: room})
	defer deaf.Close()
	f.Attach(deaf, "", []uint32{p1})
	other := connect(t, f, p2)
	f.guard.SetLimits(guard.Config{})
	ph := newPhone(t)
	f.Bind(ph.flow(f, 'p'), p1, time.Now().Add(time.Hour))
	bye := func(group uint32) string {
		return message("BYE sip:bob@ims.test SIP/2.0", "To: <sip:bob@ims.test>;tag=b", "Route: <sip:"+seal(t, token.Binding, group)+"@127.0.0.1;lr>")
	}
	for _, step := range []struct {
		message string
		fills   int
	}{{message("INVITE sip:bob@ims.test SIP/2.0"), room / 2}, {bye(p1), room - 500}} {
		for range 500 {
			ph.send(f.Addr('p'), step.message)
			ph.send(f.Addr('p'), bye(p2))
			other.next(t)
		}
		if n := deaf.Queued(); n < step.fills || n > step.fills+500 {
			t.Errorf("%d bytes wait after a flood of %.6s, want about %d", n, step.message, step.fills)
		}
	}
	if s := f.Stats(); s.Dropped["link-full"] == 0 || len(s.Replied) > 0 {
		t.Errorf("dropped %v, answered %v; want it counted, and left to the next server", s.Dropped, s.Replied)
	}
}
