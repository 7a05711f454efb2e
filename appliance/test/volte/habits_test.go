//go:build integration || soak

package volte

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestHandsetsWithTheHabitsOfRealOnes(t *testing.T) {
	s := newSite(t, newLAN(t), 1)
	keeps, lacksIPsec, overTCP := s.newSIM(t), s.newSIM(t), s.newSIM(t)
	keeps.Keep = true
	lacksIPsec.Offer = nil
	overTCP.Transport, overTCP.G711 = sipmsg.TCP, true

	unnamed := s.newSIM(t)
	unnamed.Offer = nil
	s.guest.New(t, unnamed).AskForChallenge().Expect(421)
	if out, err := s.command(t, "settings", "set", "ipsec.optional_for", "+15550100002"); err == nil {
		t.Errorf("a number is taken for an IMSI: %s", out)
	}
	s.set(t, "ipsec.optional_for", lacksIPsec.IMSI)
	samsung, iPhone, qualcomm := s.register(t, keeps), s.register(t, overTCP), s.register(t, lacksIPsec)
	callBothWays(t, qualcomm, iPhone)

	call := samsung.Call(samsung.InOwnContext("+15550100002"))
	qualcomm.Incoming(call.ID).HangUp()
	call.AwaitBye()

	eventually.NoError(t, soak.HangTimeout, func() error {
		_, err := s.nodes[0].Admin.SetMailbox(t.Context(), iPhone.Identity, api.MailboxChange{})
		return err
	})
	iPhone.Preconditions = true
	iPhone.Call("sip:*97@" + domain).HangUp()
}
