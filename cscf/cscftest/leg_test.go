package cscftest_test

import (
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
)

// behindEachServer plays a story for each thing that may precede bob's phones.
func behindEachServer(t *testing.T, story func(t *testing.T, c *ims, alice, bob, carol *Phone)) {
	for name, prepare := range map[string]func(*testing.T, *ims){
		"no server": func(*testing.T, *ims) {},
		"a mailbox": func(t *testing.T, c *ims) { c.mediaServer(t) },
		"a proxy": func(_ *testing.T, c *ims) {
			c.setCriteria("bob", criterion(1, c.appServer(1).proxy(nil).uri(), required, termCase))
		},
	} {
		threePhones(t, "the callee has "+name, func(t *testing.T, c *ims, alice, bob, carol *Phone) {
			prepare(t, c)
			story(t, c, alice, bob, carol)
		})
	}
}

func TestACalleeTransfersByReplaces(t *testing.T) {
	behindEachServer(t, func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		const anonymous = "sip:anonymous@anonymous.invalid"
		ok := connect(carol, bob, carol.Request("INVITE", bobsNumber, "Privacy: id", "From: <"+anonymous+">;tag=hidden"))
		s := &transfer{ims: c, t: t, alice: bob, bob: alice, invite: bob.Request("INVITE", alice.AOR)}
		s.ok = connect(bob, alice, s.invite)
		connect(alice, carol, s.follow(s.refer(anonymous+replaces(ok.CallID(), ok.ToTag(), ok.FromTag()))))
	})
}

func TestASessionRefreshCrossesAFailover(t *testing.T) {
	behindEachServer(t, func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		const interval = "Session-Expires: 600;refresher=uac"
		invite := alice.Request("INVITE", bobsNumber, "Supported: timer", interval)
		ok := connect(alice, bob, invite, interval)
		c.Sleep(500 * time.Second)
		alice.Send(alice.InDialog("UPDATE", invite, ok, "Supported: timer", interval))
		got := bob.Expect(0, "UPDATE")
		c.failOver(6)
		bob.Answer(got, 200, interval)
		alice.Expect(200, "UPDATE")
		c.Sleep(300 * time.Second)
		sendBye(alice, bob, invite, ok)
	})
}
