package cscftest_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// RFC 3261 (§13.2.2.4): the ACK to a trunk has the credentials of its INVITE.
func TestTheACKToATrunkHasCredentials(t *testing.T) {
	runTrunks(t, "also of a re-INVITE, and after a failover", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{User: "account", Password: "secret"})
		registered(alice)
		invite := alice.Request("INVITE", outside)
		first := invite
		var answer *sipmsg.Message
		for range 2 {
			alice.Send(invite)
			rejects(provider, 407, `Proxy-Authenticate: digest Realm="provider", Nonce="n", QOP="auth"`)
			got := provider.Expect(0, "INVITE")
			if !knowsPassword(got, sipmsg.ProxyAuthorization) {
				t.Error("wrong credentials")
			}
			provider.Answer(got, 200)
			ok := alice.Expect(200, "INVITE")
			if invite.ToTag() == "" {
				answer = ok
				c.failOverWithout()
				c.Sleep(time.Second)
			}
			ack := alice.InDialog("ACK", first, answer)
			number, _ := invite.CSeq()
			ack.Set(sipmsg.CSeq, fmt.Sprint(number, " ACK"))
			alice.Send(ack)
			credentials, _ := got.Value(sipmsg.ProxyAuthorization)
			wantText(t, provider.Expect(0, "ACK"), "Proxy-Authorization: "+credentials)
			invite = alice.InDialog("INVITE", first, answer)
		}
	})
}
