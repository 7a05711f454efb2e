package phone

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/hss/aka"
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

func TestARegistrationResetsTheBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := board(t)
		p := b.phone(t)
		l := b.answer()
		l.registers(p)
		for i := range 10 {
			synctest.Wait()
			l.hangUp()
			broke := time.Now()
			l = b.answer()
			if d := time.Since(broke); d < redialFirst || d >= 2*redialFirst {
				t.Fatalf("connection %d was replaced after %v, want about %v", i+1, d, redialFirst)
			}
			l.reply(l.next(), 200)
		}
	})
}

func (l *line) hangUp() {
	l.t.Helper()
	if err := l.Close(); err != nil {
		l.t.Fatal(err)
	}
}

// until answers each REGISTER with 200, and returns the next other request.
func (l *line) until() *sipmsg.Message {
	l.t.Helper()
	for {
		m := l.next()
		if m.Method() != "REGISTER" {
			return m
		}
		l.reply(m, 200)
	}
}

func TestASIMAnswersA407AcrossABrokenConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := board(t)
		p := b.phone(t)
		p.cfg.SIM = aka.NewSIM(aka.Key{1}, aka.Key{2})
		first := b.answer()
		first.registers(p)
		status := make(chan int, 1)
		go func() {
			s, err := p.Message(t.Context(), "sip:bob@ims.test", "")
			if err != nil {
				t.Error(err)
			}
			status <- s
		}()
		first.reply(first.next(), 407)
		first.next() // the REGISTER, which is lost
		first.hangUp()
		second := b.answer()
		m := second.until()
		go func() { _, _ = io.Copy(io.Discard, second) }() // the REGISTER of the new connection may follow
		second.reply(m, 200)
		if got := <-status; got != 200 {
			t.Errorf("got status %d, want 200", got)
		}
	})
}
