package phone

import (
	"testing"
	"testing/synctest"

	"bellwether/cscf/sipmsg"
)

// nextInvite reads an INVITE with its body.
func (l *line) nextInvite() *sipmsg.Message {
	l.t.Helper()
	var frames sipmsg.Framer
	for {
		b, err := l.r.ReadByte()
		if err != nil {
			l.t.Fatal(err)
		}
		frames.Push([]byte{b})
		if unit, raw, _ := frames.Next(); unit == sipmsg.Whole {
			m, err := sipmsg.Parse(append([]byte(nil), raw...))
			if err != nil || m.Method() != "INVITE" {
				l.t.Fatalf("got %q, %v, want an INVITE", raw, err)
			}
			return m
		}
	}
}

func TestAnInviteOutlivesItsConnection(t *testing.T) {
	for name, provisional := range map[string]int{"before any response": 0, "while it rings": 180} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := board(t)
				p := b.phone(t)
				p.cfg.listen = newNetwork().listen // for its audio
				first := b.answer()
				first.registers(p)
				result := make(chan Result, 1)
				go func() {
					r, _ := p.Call(t.Context(), "sip:bob@ims.test", CallOptions{})
					result <- r
				}()
				invite := first.nextInvite()
				if provisional != 0 {
					first.reply(invite, provisional)
				}
				if err := first.Close(); err != nil {
					t.Fatal(err)
				}
				second := b.answer()
				second.reply(second.next(), 200) // REGISTER
				again := second.nextInvite()
				if got, want := string(again.Bytes()), string(invite.Bytes()); got != want {
					t.Errorf("retransmitted\n%s\nwant\n%s", got, want)
				}
				second.reply(again, 486)
				if ack := second.next(); ack.Method() != "ACK" {
					t.Errorf("got %q, want the ACK", ack.Bytes())
				}
				if r := <-result; r.Status != 486 || r.Err != nil {
					t.Errorf("the call ended with %d, %v, want 486", r.Status, r.Err)
				}
			})
		})
	}
}
