package pcscf_test

import (
	"testing"
	"time"

	"bellwether/cscf/cscftest"
	"bellwether/cscf/routing/nexthop"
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

func TestOverlappingRegistrations(t *testing.T) {
	const hour = ";expires=3600"
	for name, order := range map[string][]int{"in order": {0, 1}, "reordered": {1, 0}} {
		// overlap sends two REGISTERs before either is answered, and returns the Path of the second.
		overlap := func(b *bench, first, second *cscftest.Phone, granted ...string) string {
			first.Send(first.RegisterRequest())
			requests := []*sipmsg.Message{b.i.Next()}
			second.Send(second.RegisterRequest())
			requests = append(requests, b.i.Next())
			for _, i := range order {
				b.grant(requests[i], [][]string{{first.Contact + hour}, granted}[i]...)
			}
			first.Expect(200, "REGISTER")
			second.Expect(200, "REGISTER")
			return values(requests[1], sipmsg.Path)[0]
		}
		run(t, "a phone is reached over its newer flow, responses "+name, func(_ *testing.T, b *bench) {
			before, after := b.phone(), b.NewPhone("a", "192.0.2.1:6000", "alice", aliceURI)
			after.Contact = before.Contact
			b.s.Send(b.e, b.toPhone("MESSAGE", overlap(b, before, after, after.Contact+hour)))
			after.Expect(0, "MESSAGE")
			before.Silent()
		})
		run(t, "a second phone stays registered, responses "+name, func(t *testing.T, b *bench) {
			first, second := b.phone(), b.NewPhone("a", "192.0.2.7:5060", "alice", aliceURI)
			b.s.Send(b.e, b.toPhone("MESSAGE", overlap(b, first, second, first.Contact+hour, second.Contact+hour)))
			second.Expect(0, "MESSAGE")
			if got := b.p.Bindings(aliceURI); len(got) != 2 {
				t.Errorf("bindings %+v", got)
			}
		})
	}
	run(t, "a late 200 to a de-registration leaves the next registration", func(_ *testing.T, b *bench) {
		p := b.phone()
		b.register(p)
		p.Send(p.RegisterRequest("Expires: 0"))
		removal := b.i.Next()
		path := b.path(p)
		b.grant(removal)
		p.Expect(200, "REGISTER")
		b.s.Send(b.e, b.toPhone("MESSAGE", path))
		p.Expect(0, "MESSAGE")
	})
}
