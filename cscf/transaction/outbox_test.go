package transaction

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

// hops are two layers that share an Outbox. sent has the names of the messages that left.
type hops struct {
	still
	t       *testing.T
	a, b    *Layer
	elapsed time.Duration
}

func (h *hops) Now() time.Time { return h.still.Now().Add(h.elapsed) }

func (h *hops) expect(want string) {
	h.t.Helper()
	var names []string
	for _, raw := range h.sent {
		_, name, _ := strings.Cut(string(raw), "\r\n\r\n")
		names = append(names, name)
	}
	if got := strings.Join(names, " "); got != want {
		h.t.Errorf("sent %.80q, want %q", got, want)
	}
	h.sent = nil
}

// named is a message of a call whose body is its name.
func named(start, callID, name string) []byte {
	return fmt.Appendf(nil, "%s\r\nCall-ID: %s\r\nCSeq: 1 INVITE\r\n\r\n%s", start, callID, name)
}

func TestOutbox(t *testing.T) {
	const invite, ack, ringing, ok = "INVITE sip:b SIP/2.0", "ACK sip:b SIP/2.0", "SIP/2.0 180 Ringing", "SIP/2.0 200 OK"
	for name, story := range map[string]func(*hops){
		"a message waits for the earlier writes of its call, at any hop, and for no others": func(h *hops) {
			first := h.a.Hold("x")
			h.b.send(bob, named(invite, "x", "1"))
			second := h.b.Hold("x")
			h.a.send(alice, named(ringing, "x", "2"))
			third := h.a.Hold("x")
			h.a.send(alice, named(ok, "x", "3"))
			h.a.send(bob, named(invite, "y", "other"))
			second(nil)
			h.expect("other")
			first(nil)
			h.expect("1 2")
			third(errors.New("disk full"))
			h.expect("3")
		},
		"a fused hop gets all at once but an ACK": func(h *hops) {
			release := h.a.Hold("x")
			h.a.send(near, named(invite, "x", "fused"))
			h.a.send(near, named(ack, "x", "ack"))
			h.a.send(Peer{Group: near.Group + 100, InProcess: true}, named(invite, "x", "unfused"))
			h.expect("fused")
			release(nil)
			h.expect("ack unfused")
		},
		"a re-INVITE does not overtake the ACK to a fused hop": func(h *hops) {
			release := h.a.Hold("x")
			h.a.send(near, named(ack, "x", "ack"))
			raw := named(invite+"\r\nTo: <sip:b>;tag=1", "x", "hold")
			m, _ := sipmsg.Parse(raw) // it lacks headers
			h.a.pass(near, m, raw)
			h.expect("")
			release(nil)
			h.expect("ack hold")
		},
		"a deposed hop sends nothing, and no hop confirms the call": func(h *hops) {
			release := h.a.Hold("x")
			h.a.send(bob, named(invite, "x", "deposed"))
			h.b.send(alice, named(ringing, "x", "ringing"))
			h.b.send(alice, named(ok, "x", "ok"))
			release(ErrDeposed)
			h.expect("ringing")
		},
		"no phone rings for a transaction that has timed out": func(h *hops) {
			release := h.a.Hold("x")
			h.a.send(bob, named(invite, "x", "late"))
			h.elapsed = 32 * time.Second
			release(nil)
			h.expect("")
		},
		"retransmissions and floods take bounded memory": func(h *hops) {
			release := h.a.Hold("x")
			for i := range 100 {
				h.a.send(bob, named(invite, "x", "invite"))
				h.a.send(alice, named(ringing+strings.Repeat("g", 60_000), "x", fmt.Sprint(i)))
			}
			release(nil)
			h.expect("invite 0 1 2 3")
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, h := testConfig, &hops{t: t}
			cfg.Outbox = &Outbox{Fused: func(group uint32) bool { return group == near.Group }}
			h.a, h.b = New(cfg, h, pipe{}), New(cfg, h, pipe{})
			if story(h); len(cfg.Outbox.calls) > 0 || cfg.Outbox.queued != 0 {
				t.Errorf("%d calls and %d bytes are left", len(cfg.Outbox.calls), cfg.Outbox.queued)
			}
		})
	}
}
