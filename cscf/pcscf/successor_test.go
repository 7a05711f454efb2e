package pcscf_test

import (
	"strconv"
	"testing"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A 200 would promise a binding that nobody has written; a 401 may hold the keys of a SIM.
func TestASuccessorPassesNoAnswerToARegisterThatItHasNotSeen(t *testing.T) {
	for _, status := range []int{200, 401} {
		run(t, strconv.Itoa(status), func(t *testing.T, b *bench) {
			p := b.phone()
			b.register(p)
			refresh := p.RegisterRequest()
			p.Send(refresh.Clone())
			sent := b.i.Next()
			b.start(b.e.Group)
			b.i.Send(b.e, sent.Response(status, "", "s"))
			p.Silent()

			p.Send(refresh)
			b.grant(b.i.Next(), p.Contact+";expires=3600")
			p.Expect(200, "REGISTER")
		})
	}
}

// Who was called knows the route entry of the caller's phone, and may write a guess into To.
func TestASuccessorDoesNotConfirmWhoAnAnonymousCallerIs(t *testing.T) {
	for _, method := range []string{"INVITE", "UPDATE"} {
		run(t, method, func(t *testing.T, b *bench) {
			p := b.phone()
			b.register(p)
			p.Call("INVITE", "sip:bob@ims.test", "From: <sip:anonymous@anonymous.invalid>;tag=a", "Privacy: id")
			invite := b.s.Next()
			own, _ := invite.Value(sipmsg.RecordRoute)
			b.s.Send(b.e, invite.Response(200, "", "b"))
			b.Settle()
			p.Drain()

			guess := b.toPhone(method, own, "To: <"+aliceURI+">;tag=a", "Record-Route: "+own)
			guess.Remove(sipmsg.PCalledPartyID)
			b.s.Send(b.e, guess)
			ok := p.Response(p.Expect(0, method), 200)
			b.e.ForgetPending()
			b.start(b.e.Group)
			p.Send(ok)
			answer := b.s.Next()
			for answer.Status() != 200 {
				answer = b.s.Next()
			}
			want(t, answer, sipmsg.PAssertedIdentity)
		})
	}
}

func TestASuccessorAssertsWhoAnswersThoughHeIsRegisteredNoMore(t *testing.T) {
	run(t, "the identity that was called", func(t *testing.T, b *bench) {
		p := b.phone()
		b.s.Send(b.e, b.toPhone("INVITE", b.path(p)))
		b.s.Next() // 100
		invite := p.Expect(0, "INVITE")
		p.Send(p.RegisterRequest("Expires: 0"))
		b.grant(b.i.Next())
		b.start(b.e.Group)
		p.Answer(invite, 200)
		answer := b.s.Next()
		for answer.Status() != 200 {
			answer = b.s.Next()
		}
		want(t, answer, sipmsg.PAssertedIdentity, "<tel:+4930111>")
	})
}

func TestASuccessorFollowsARingingPhoneThatHasANewContact(t *testing.T) {
	run(t, "over its next connection", func(t *testing.T, b *bench) {
		p := b.phone()
		p.Reconnect("192.0.2.1:40000")
		b.s.Send(b.e, b.toPhone("INVITE", b.path(p)))
		p.Answer(p.Expect(0, "INVITE"), 180)
		reconnect := func(at string) {
			dead, old := p.Flow, p.Contact
			b.Lose(func(to transaction.Peer, _ *sipmsg.Message) bool { return to.Flow == dead })
			p.Reconnect(at)
			p.Contact = "<sip:alice@" + at + ";transport=tcp>"
			register := p.RegisterRequest()
			register.Add(sipmsg.Contact, old+";expires=0")
			p.Send(register)
			b.grant(b.i.Next(), p.Contact+";expires=3600")
			first, second := p.Next(), p.Next() // one is the 200
			if !first.IsRequest() && !second.IsRequest() {
				t.Fatalf("the INVITE has not come to %s", at)
			}
		}
		reconnect("192.0.2.1:40001")
		b.start(b.e.Group)
		p.Expect(0, "INVITE")
		reconnect("192.0.2.1:40002")
	})
}
