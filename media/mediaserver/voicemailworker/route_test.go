package voicemailworker

import (
	"testing"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
)

func TestTheSourceBehindAnOlderPCSCF(t *testing.T) {
	const phone, relay = "192.168.1.2", "10.0.0.11"
	for named, want := range map[string]string{phone: "203.0.113.7", relay: "invalid IP"} {
		m := sipmsg.NewRequest("INVITE", "sip:voicemail@ims.test")
		m.Add(sipmsg.ViaHeader, "SIP/2.0/UDP "+relay+";branch=z9hG4bK2, SIP/2.0/UDP "+phone+":5062;branch=z9hG4bK1;received=203.0.113.7")
		m.SetBody(sdp.ContentType, []byte("v=0\r\nc=IN IP4 "+named))
		if sourceFromVia(m); sdp.Source(m).String() != want {
			t.Errorf("SDP at %s has the source %v, want %s", named, sdp.Source(m), want)
		}
	}
}
