package cscftest_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	bwdigest "bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// natted registers a phone of bob on TCP to which nobody can open a connection.
func (c *ims) natted() *Phone {
	p := c.bob()
	p.Reconnect("192.0.2.2:40000")
	p.Contact = "<sip:bob@10.0.0.2;transport=tcp>"
	registered(p)
	return p
}

// sever ends the connection of a phone: whoever sends a request over it is told.
func (c *ims) sever(p *Phone) {
	dead := p.Flow
	c.Lose(func(to transaction.Peer, m *sipmsg.Message) bool {
		if to.Flow == dead && m.IsRequest() {
			for _, e := range c.e {
				e.Lost(to)
			}
		}
		return to.Flow == dead
	})
	c.ended(p)
}

// comeBack registers a phone over another connection, if it moves at another P-CSCF,
// and returns what else comes to it within a second.
func (c *ims) comeBack(t *testing.T, p *Phone, moves bool) (other *sipmsg.Message) {
	t.Helper()
	was, _ := c.State().Group(must(c.State().Assignment(state.PCSCF, p.AOR)))
	if moves {
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: was.Home, Mode: state.Drained}})
	}
	c.Sleep(time.Second)
	p.Reconnect(fmt.Sprint("192.0.2.2:", p.Addr.Port()+1))
	p.Send(p.RegisterRequest())
	c.Sleep(time.Second)
	for m, ok := p.Take(); ok; m, ok = p.Take() {
		if _, method := m.CSeq(); method != "REGISTER" {
			other = m
		} else if m.Status() == 401 {
			p.Challenged(m, bwdigest.SHA256)
			p.Send(p.RegisterRequest())
			c.Sleep(time.Second)
		}
	}
	if moved := must(c.State().Assignment(state.PCSCF, p.AOR)) != was.ID; moved != moves {
		t.Fatalf("the user has moved: %v", moved)
	}
	return other
}

// is fails unless a message is a request of a method (status 0), or an answer to one.
func is(t *testing.T, m *sipmsg.Message, status int, method string) *sipmsg.Message {
	t.Helper()
	if m == nil {
		t.Fatalf("nothing came, want %d %s", status, method)
	}
	if _, of := m.CSeq(); of != method || m.Status() != status {
		t.Fatalf("%d %s came, want %d %s", m.Status(), of, status, method)
	}
	return m
}

// The calls of a phone outlive its connection, also where it then registers at another
// P-CSCF than their route sets name: draining a node brings about both.
func TestCallsOfAPhoneThatComesBack(t *testing.T) {
	for where, moves := range map[string]bool{"at the same P-CSCF: ": false, "at another P-CSCF: ": true} {
		story := func(name string, tell func(t *testing.T, c *ims, alice, bob *Phone)) {
			run(t, where+name, func(t *testing.T, c *ims) {
				alice := c.alice()
				registered(alice)
				tell(t, c, alice, c.natted())
			})
		}
		story("it is held meanwhile, and hung up on when it is away again", func(t *testing.T, c *ims, alice, bob *Phone) {
			invite, _, ok := talking(alice, bob)
			c.sever(bob)
			hold := alice.InDialog("INVITE", invite, ok, "Contact: "+alice.Contact)
			alice.Send(hold)
			bob.Answer(is(t, c.comeBack(t, bob, moves), 0, "INVITE"), 200)
			alice.Expect(200, "INVITE")
			alice.Send(alice.InDialog("ACK", hold, ok))
			bob.Expect(0, "ACK")
			c.sever(bob)
			alice.Send(alice.InDialog("BYE", invite, ok))
			bob.Answer(is(t, c.comeBack(t, bob, false), 0, "BYE"), 200)
			alice.Expect(200, "BYE")
		})
		story("it hangs up, which nobody else can for it", func(t *testing.T, c *ims, alice, bob *Phone) {
			_, got, ok := talking(alice, bob)
			c.sever(bob)
			c.comeBack(t, bob, moves)
			carol := c.carol()
			registered(carol)
			bye := bob.InDialog("BYE", got, ok)
			carol.Send(from(carol, bye.Clone(), "forged"))
			carol.Expect(407, "BYE")
			if moves { // its first P-CSCF has only now learnt where it is
				bob.Expect(0, "ACK")
			}
			bob.Send(bye)
			alice.Answer(alice.Expect(0, "BYE"), 200)
			bob.Expect(200, "BYE")
		})
		story("it hears the answer to what it asked before", func(t *testing.T, c *ims, alice, bob *Phone) {
			_, got, ok := talking(alice, bob)
			bob.Send(bob.InDialog("BYE", got, ok))
			bye := alice.Expect(0, "BYE")
			c.sever(bob)
			c.comeBack(t, bob, moves)
			alice.Answer(bye, 200)
			bob.Expect(200, "BYE")
		})
		story("it has answered, and its ACK was lost", func(t *testing.T, c *ims, alice, bob *Phone) {
			invite := alice.Call("INVITE", bob.AOR)
			ok := bob.Answer(bob.Expect(0, "INVITE"), 200)
			alice.Expect(200, "INVITE")
			c.sever(bob)
			c.comeBack(t, bob, moves)
			for range 2 { // as for each repeat of the 200
				alice.Send(alice.InDialog("ACK", invite, ok))
			}
			bob.Expect(0, "ACK")
			bob.Drain()
		})
		story("it rings on", func(t *testing.T, c *ims, alice, bob *Phone) {
			invite := alice.Call("INVITE", bob.AOR)
			bob.Answer(bob.Expect(0, "INVITE"), 180)
			alice.Expect(180, "INVITE")
			c.sever(bob)
			c.Sleep(20 * time.Second)
			bob.Answer(is(t, c.comeBack(t, bob, moves), 0, "INVITE"), 486)
			bob.Expect(0, "ACK")
			alice.AckRefusal(invite, alice.Expect(486, "INVITE"))
		})
		story("it is called just when its service address has moved", func(t *testing.T, c *ims, alice, bob *Phone) {
			for n := range c.State().Nodes() {
				n.Controller = true
				c.Apply(state.Command{PutNode: &n})
			}
			c.Apply(state.Command{MoveAddress: &state.MoveAddress{Node: "b", From: "b", To: "a"}})
			c.sever(bob)
			invite := alice.Call("INVITE", bob.AOR)
			bob.Answer(is(t, c.comeBack(t, bob, moves), 0, "INVITE"), 486)
			bob.Expect(0, "ACK")
			alice.AckRefusal(invite, alice.Expect(486, "INVITE"))
		})
	}
}

func TestARequestInsideADialogWaitsForItsPhone(t *testing.T) {
	waiting := func(c *ims) (alice, bob *Phone) {
		alice, bob = c.alice(), c.natted()
		registered(alice)
		invite, _, ok := talking(alice, bob)
		c.sever(bob)
		alice.Send(alice.InDialog("BYE", invite, ok))
		c.Sleep(4200 * time.Millisecond)
		alice.Silent()
		return alice, bob
	}
	run(t, "for 5 s, after which the P-CSCF stores a BYE and answers it", func(t *testing.T, c *ims) {
		alice, _ := waiting(c)
		c.Sleep(time.Second)
		m, _ := alice.Take()
		is(t, m, 200, "BYE")
	})
	run(t, "and comes to it once where only the way to its front was cut", func(t *testing.T, c *ims) {
		alice, bob := waiting(c)
		c.Lose(nil)
		c.Sleep(700 * time.Millisecond)
		bob.Answer(bob.Expect(0, "BYE"), 200)
		bob.Silent()
		alice.Expect(200, "BYE")
	})
}

func TestACancelOutlivesTheWayToTheFrontOfItsPhone(t *testing.T) {
	run(t, "the phone stops ringing", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.natted()
		registered(alice)
		invite := alice.Call("INVITE", bob.AOR)
		rings := bob.Expect(0, "INVITE")
		bob.Answer(rings, 180)
		alice.Expect(180, "INVITE")
		c.sever(bob)
		alice.Cancel(invite)
		alice.Expect(200, "CANCEL")
		c.Sleep(2200 * time.Millisecond)
		c.Lose(nil)
		c.Sleep(time.Second)
		bob.Answer(bob.Expect(0, "CANCEL"), 200)
		bob.Answer(rings, 487)
		bob.Expect(0, "ACK")
		alice.AckRefusal(invite, alice.Expect(487, "INVITE"))
	})
}
