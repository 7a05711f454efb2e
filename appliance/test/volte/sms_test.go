//go:build integration && interop

package volte

import (
	"encoding/hex"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestHandsetsTextEachOther(t *testing.T) {
	const sms = "application/vnd.3gpp.sms"
	s := newSite(t, newLAN(t), 1)
	wire := s.capture(t)
	alice, bob := s.guest.New(t, s.newSIM(t)), s.guest.New(t, s.newSIM(t))
	wire.decrypt(alice.Register())
	wire.decrypt(bob.Register())

	// RP-DATA 1 with the SMS-SUBMIT "test" to +15550100002.
	submit, err := hex.DecodeString(strings.ReplaceAll("0001 00 06915155100099 11 0100 0b915155100000f2 0000 04f4f29c0e", " ", ""))
	must(t, err)
	accepted := alice.Send("tel:+1555010099", sms, submit).Expect(202)
	alice.Expect("MESSAGE", "In-Reply-To: "+accepted.CallID(), "\r\n\r\n\x03\x01") // RP-ACK 1

	delivery := bob.Expect("MESSAGE", sms)
	asserted, _ := delivery.Value(sipmsg.PAssertedIdentity)
	centre, err := sipmsg.ParseNameAddr(asserted)
	must(t, err)
	ack := []byte{2, delivery.Body()[1], 0x41, 2, 0, 0}
	bob.Send(centre.URI, sms, ack, "In-Reply-To: "+delivery.CallID()).Expect(202)

	s.awaitOutput(t, "delivered", "sms", "list")
	wire.expect(t, 1, "sip.Call-ID", `esp && gsm_sms.sms_text == "test" && gsm_sms.tp-oa == "15550100001"`)
	wire.expectNoError(t)
}
