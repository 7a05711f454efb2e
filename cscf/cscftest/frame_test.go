package cscftest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

const (
	frame       = 1472 // bytes of UDP payload
	usualInvite = 1100 // of a softphone
)

// padded gives an INVITE the size of a softphone's.
func padded(m *sipmsg.Message) *sipmsg.Message {
	if room := usualInvite - len(m.Bytes()) - len("Organization: \r\n"); m.Method() == "INVITE" && room > 0 {
		m.AddNamed("Organization", strings.Repeat("x", room))
	}
	return m
}

func wantInFrame(t *testing.T, m *sipmsg.Message) *sipmsg.Message {
	t.Helper()
	if len(m.Bytes()) > frame {
		t.Errorf("%d bytes do not fit a frame:\n%s", len(m.Bytes()), m.Bytes())
	}
	return m
}

func TestAnInviteFitsAFrame(t *testing.T) {
	upgrade := state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}
	ring := func(alice, bob *Phone) (invite, got *sipmsg.Message) {
		invite = padded(withAudio(alice.Request("INVITE", bobsNumber), alice, ""))
		alice.Send(invite)
		return invite, bob.Expect(0, "INVITE")
	}
	threePhones(t, "a successor sends the same bytes, and passes on a repeated 200", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		c.Apply(upgrade)
		takeOver := func() {
			c.at(4).Die()
			c.lives(successor, true, 4)
			c.Settle()
		}
		invite, got := ring(alice, bob)
		takeOver()
		wantText(t, bob.Expect(0, "INVITE"), string(wantInFrame(t, got).Bytes()))
		answer := withAudio(bob.Response(got, 200), bob, "")
		bob.Send(answer)
		ok := alice.Expect(200, "INVITE")
		for range 2 {
			takeOver()
			bob.Send(answer)
			if again := alice.Expect(200, "INVITE"); !slices.Equal(values(again, sipmsg.RecordRoute), values(ok, sipmsg.RecordRoute)) {
				t.Errorf("the repeat has another route set:\n%s\n%s", ok.Bytes(), again.Bytes())
			}
		}
		alice.Send(alice.InDialog("ACK", invite, ok))
		bob.Expect(0, "ACK")
		c.Sleep(time.Minute)
		takeOver()
		bob.Send(bob.InDialog("BYE", got, answer))
		alice.Answer(alice.Expect(0, "BYE"), 200)
		bob.Expect(200, "BYE")
	})
	threePhones(t, "it loses what tells a phone nothing, but only if it then fits", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		c.Apply(upgrade)
		call := func(subject int) *sipmsg.Message {
			invite := withAudio(alice.Request("INVITE", bobsNumber, "User-Agent: softphone", "Subject: "+strings.Repeat("x", subject)), alice, "a=rtpmap:18 G729/8000\r\n")
			alice.Send(invite)
			got := bob.Expect(0, "INVITE")
			bob.Answer(got, 200)
			ok := alice.Expect(200, "INVITE")
			alice.Send(alice.InDialog("ACK", invite, ok))
			bob.Expect(0, "ACK")
			sendBye(alice, bob, invite, ok)
			return got
		}
		full := 700 + frame - len(call(700).Bytes())
		wantText(t, wantInFrame(t, call(full)), "User-Agent:", "Call-ID:", "G729")
		wantText(t, wantInFrame(t, call(full+1)), "!User-Agent:", "Call-ID:", "G729")
		wantText(t, wantInFrame(t, call(full+65)), "!Call-ID:", "G729")
		wantText(t, call(full+300), "User-Agent:", "Call-ID:", "G729")
	})
	threePhones(t, "the callee cannot change the hops", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		c.Apply(upgrade)
		invite, got := ring(alice, bob)
		answer := bob.Answer(got, 200)
		ok := alice.Expect(200, "INVITE")
		bye := bob.InDialog("BYE", got, answer)
		route, _ := bye.Value(sipmsg.Route)
		bye.Set(sipmsg.Route, strings.Replace(route, ";next=", ";next=aaaaaaaa", 1))
		wantForbidden(bob, bye)
		sendBye(alice, bob, invite, ok)
	})
}
