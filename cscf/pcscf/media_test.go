package pcscf_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

func withPrivateSDP(m *sipmsg.Message) *sipmsg.Message {
	m.SetBody("application/sdp", []byte("v=0\r\nc=IN IP4 192.168.1.2\r\nm=audio 4000 RTP/AVP 0\r\n"))
	return m
}

func (b *bench) checkSessions(want int) {
	b.t.Helper()
	b.Settle()
	if got := b.p.ALG().Stats().Sessions; got != want {
		b.t.Fatalf("%d media sessions, want %d", got, want)
	}
}

func TestMediaSessions(t *testing.T) {
	run(t, "a NAT that only the Via of REGISTER showed is known after a restart", func(_ *testing.T, b *bench) {
		p := b.phone()
		p.Send(p.RegisterRequest("Via: SIP/2.0/UDP 192.168.1.2;rport;branch=z9hG4bKnat"))
		register := b.i.Next()
		path, _ := register.Value(sipmsg.Path)
		b.grant(register, p.Contact+";expires=3600")
		p.Expect(200, "REGISTER")
		b.start(b.e.Group)
		b.s.Send(b.e, b.toPhone("INVITE", path))
		b.checkSessions(1)
		p.Answer(p.Expect(0, "INVITE"), 486)
		b.checkSessions(0)
	})
	run(t, "the answer to a recovered INVITE is rewritten", func(t *testing.T, b *bench) {
		p := b.phone()
		b.s.Send(b.e, withPrivateSDP(b.toPhone("INVITE", b.path(p))))
		invite := p.Expect(0, "INVITE")
		b.start(b.e.Group)
		p.Send(withPrivateSDP(p.Response(invite, 200)))
		ok := b.s.Next()
		for ok.Status() != 200 {
			ok = b.s.Next()
		}
		if !strings.Contains(string(ok.Body()), "c=IN IP4 127.0.0.1") {
			t.Errorf("the answer is\n%s", ok.Body())
		}
	})
	run(t, "the P-CSCF's own refusals end the session", func(_ *testing.T, b *bench) {
		p := b.phone()
		b.register(p)
		p.Send(withPrivateSDP(p.Request("INVITE", otherURI, "Max-Forwards: 0")))
		b.checkSessions(0)
		b.Isolate(b.s.Group, true)
		p.Send(withPrivateSDP(p.Request("INVITE", otherURI)))
		b.checkSessions(1)
		b.Sleep(3 * time.Second)
		b.checkSessions(0)
	})
	run(t, "its refusal of a second branch leaves the session of the first", func(_ *testing.T, b *bench) {
		p := b.phone()
		first := withPrivateSDP(b.toPhone("INVITE", b.path(p)))
		second := first.Clone()
		via, _ := first.Value(sipmsg.ViaHeader)
		second.Set(sipmsg.ViaHeader, strings.Replace(via, "z9hG4bK", "z9hG4bK2", 1))
		second.Set(sipmsg.MaxForwards, "0")
		b.s.Send(b.e, first)
		invite := p.Expect(0, "INVITE")
		b.s.Send(b.e, second)
		b.checkSessions(1)
		p.Answer(invite, 486)
		b.checkSessions(0)
	})
}
