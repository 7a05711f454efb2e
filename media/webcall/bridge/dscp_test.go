package bridge

import (
	"testing"

	"bellwether/media/stream/udp/udptest"
	"bellwether/media/webrtc"
)

func TestAudioHasPriorityTowardsPhoneAndPage(t *testing.T) {
	c := newCall(t)
	page := c.connectPage(false, gcm)
	phone := c.dial("0").rtp[audio]
	c.Talk()
	data := packet{ssrc: 1, payload: make([]byte, 160)}.append(nil)
	page.Send(data)
	_, dscp := udptest.ReadDSCP(t, phone.UDPConn)
	equal(t, "at the phone", dscp, 46)
	phone.Send(data)
	for b := []byte{0}; b[0]>>6 != 2 || webrtc.IsRTCP(b); {
		b, dscp = udptest.ReadDSCP(t, page.Conn)
	}
	equal(t, "at the page", dscp, 46)
}
