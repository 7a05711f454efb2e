//go:build interop

package phones

import (
	"fmt"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

// customer is how a provider sets up an account; a codec follows. With different codecs on its two
// sides Asterisk decodes the audio, and then drops packets whose sequence numbers step back.
const customer = "direct_media=no\nrtp_symmetric=yes\nrewrite_contact=yes\ndisallow=all\nallow="

// keepsTalkingTo wants both tones after another second of audio, when a re-INVITE
// has taken effect and no buffer holds earlier packets.
func (s speaker) keepsTalkingTo(t *testing.T, other speaker) {
	t.Helper()
	until := len(s.heard()) + g711.Rate
	eventually.NoError(t, timeout, func() error {
		if len(s.heard()) < until {
			return fmt.Errorf("%v receives no audio", s.phone)
		}
		return nil
	})
	s.talksTo(t, other)
}

// handsOver transfers a call with the mobile phone.
func (s speaker) handsOver(t *testing.T, mobile, target speaker) {
	t.Helper()
	target.forget(mobileNumber)
	s.transfer(t, mobileNumber, "sip:"+target.user+"@"+target.server)
	target.with(mobileNumber).picksUp(t)
	s.await(t, ended, mobileNumber)
	target.keepsTalkingTo(t, mobile)
}

// TestAsterisk has the cluster and a PBX in an office's LAN, and a provider beyond its NAT router.
func TestAsterisk(t *testing.T) {
	internet := netns.NewLAN(t, [3]byte{198, 51, 100})
	router := netns.NewNAT(t, internet, 1, [3]byte{10, 89, 0}, "")
	o := newOfficeOn(t, router.Private, router.NewHost)
	n, border := o.server(), o.trunkNode(t)
	providerAt, pbxAt := internet.Addr(50).String(), o.public.Addr(60).String()

	provider := asterisk.Start(t, internet.NewHost(t, 50), "provider", asterisk.Config{
		Endpoints: asterisk.Account("plain", customer+"alaw") + asterisk.Account("secure", customer+"alaw", "media_encryption=sdes") + asterisk.Account(mobileNumber, customer+"ulaw"),
		DialPlan: fmt.Sprintf("exten=%s,1,Dial(PJSIP/${EXTEN})\nexten=%s,1,Dial(PJSIP/${EXTEN}@plain)\nexten=%s,1,Dial(PJSIP/${EXTEN}@secure)\nexten=112,1,Answer()\nsame=n,Echo()",
			mobileNumber, accountNumber, staticNumber),
	})
	// The PBX's trunk has direct media, but not its own extension: baresip 1.0 can discard a source that
	// follows within a few packets of the first, and Asterisk's packets to it do not pass the cluster.
	pbx := asterisk.Start(t, router.NewHost(t, 60), "PBX", asterisk.Config{
		Endpoints: asterisk.Account("201", "direct_media=no") +
			fmt.Sprintf("[office]\ntype=aor\ncontact=sip:%[1]s\n[office]\ntype=identify\nendpoint=office\nmatch=%[1]s\n[office]\ntype=endpoint\naors=office\nallow=alaw,ulaw", o.cluster.Nodes[border].Service),
		DialPlan: "exten=201,1,Dial(PJSIP/201)\nexten=_1XXX,1,Dial(PJSIP/${EXTEN}@office)\nexten=202,1,Dial(PJSIP/1002@office)\nexten=203,1,Dial(PJSIP/" + mobileNumber + "@office)",
	})
	mobile := speaker{listener: startListener(t, internet.NewHost(t, 51), account{mobileNumber, e2e.Password, providerAt, "udp"}, callerHz), hz: callerHz}
	extension := speaker{listener: startListener(t, router.NewHost(t, 61), account{"201", e2e.Password, pbxAt, "udp"}, greetingHz), hz: greetingHz}
	desk, colleague := o.newSpeaker(t, "udp", ownerHz), o.newSpeaker(t, "udp", 1300)
	operate(t, n, "settings set dial.country DE",
		"trunk add acme --server "+providerAt+" --user plain --password-stdin --register --number "+accountNumber, "trunk test acme",
		"route add any --trunk acme", "route add "+accountNumber+" --user "+desk.user, "route add "+staticNumber+" --user "+desk.user,
		"trunk add pbx --server "+pbxAt, "trunk test pbx", "route add 2 --trunk pbx",
		"route add any --from-trunk pbx --subscribers", "route add any --from-trunk pbx --trunk acme --priority 20")

	for _, c := range []struct {
		name           string
		caller, callee speaker
	}{
		{"a call to the provider", desk.with(mobileDialled), mobile.with("plain")},
		{"a call from the provider", mobile.with(accountNumber), desk.with(mobileNumber)},
		{"a call to the PBX", colleague.with("201"), extension.with(colleague.user)},
		{"a call from the PBX", extension.with(desk.user), desk.with("201")},
		{"the PBX sends a call back with direct media", desk.with("202"), colleague.with(desk.user)},
		{"the PBX sends a call on to the provider with direct media", desk.with("203"), mobile.with("plain")},
	} {
		step(t, c.name, func(t *testing.T) {
			c.caller.calls(t, c.callee)
			c.caller.keepsTalkingTo(t, c.callee)
			c.callee.hangsUpOn(t, c.caller)
		})
	}
	caller := mobile.with(accountNumber)
	step(t, "an emergency call behind an access code passes a full trunk, and the operator ends the other call", func(t *testing.T) {
		operate(t, n, "route add 9 --strip 1 --trunk acme", "trunk set acme --max-calls 1", "trunk test acme")
		caller.calls(t, desk.with(mobileNumber))
		colleague.place(t, "9112")
		colleague.await(t, established, "9112")
		operate(t, n, "call hangup --trunk acme")
		desk.await(t, ended, mobileNumber)
		colleague.keepsTalkingTo(t, colleague)
		colleague.hangUp(t, "9112")
		provider.AwaitIdle(t)
	})
	for _, c := range [][2]string{{"plain", accountNumber}, {"secure --srtp", staticNumber}} {
		flags := c[0]
		caller.peer = c[1]
		operate(t, n, "trunk set acme --max-calls 0 --password-stdin --user "+flags, "trunk test acme")
		for i := range 20 {
			step(t, fmt.Sprintf("transfer %d, %s", i+1, flags), func(t *testing.T) {
				caller.calls(t, desk.with(mobileNumber))
				desk.handsOver(t, mobile, colleague)
				caller.hangsUpOn(t, colleague.with(mobileNumber))
			})
		}
	}
	step(t, "a transferred call outlives the relay's node, and is transferred again", func(t *testing.T) {
		caller.calls(t, desk.with(mobileNumber))
		desk.handsOver(t, mobile, colleague)
		o.awaitStandbys(t)
		o.powerOff(t, border)
		colleague.keepsTalkingTo(t, mobile)
		colleague.handsOver(t, mobile, desk)
		desk.hangUp(t, mobileNumber)
	})
	provider.AwaitIdle(t)
	pbx.AwaitIdle(t)
}
