package pcscf_test

import (
	"testing"
	"time"

	"bellwether/cscf/nexthop"
	"bellwether/cscf/sipmsg"
)

func TestARequestThatOvertakesThe200OfItsRegistration(t *testing.T) {
	overtake := func(b *bench) *sipmsg.Message {
		register := b.i.Next()
		b.s.Send(b.e, b.toPhone("MESSAGE", values(register, sipmsg.Path)[0]))
		return register
	}
	run(t, "reaches the phone", func(_ *testing.T, b *bench) {
		p := b.phone()
		p.Send(p.RegisterRequest())
		register := overtake(b)
		p.Silent()
		b.grant(register, values(register, sipmsg.Contact)[0]+";expires=600")
		p.Expect(200, "REGISTER")
		time.Sleep(200 * time.Millisecond)
		p.Expect(0, "MESSAGE")
	})
	run(t, "is refused if no 200 comes", func(t *testing.T, b *bench) {
		p := b.phone()
		p.Send(p.RegisterRequest())
		overtake(b)
		time.Sleep(nexthop.Patience + time.Second)
		if s := b.s.Next().Status(); s != 480 {
			t.Errorf("got %d, want 480", s)
		}
		p.Silent()
	})
}
