package webrtc

import (
	"testing"

	"github.com/pion/dtls/v4"
)

// Firefox nominates in every check, and repeats the checks of a pair on which nothing reaches it.
func TestNominationsOfAOneWayPairTakeNeitherHandshakeNorMedia(t *testing.T) {
	for name, active := range map[string]bool{"as the DTLS server": false, "as the DTLS client": true} {
		t.Run(name, func(t *testing.T) {
			e := newEcho(t)
			oneWay := e.Conn
			e.Move(e.listener.Addr())
			working := e.Conn
			nominateOneWay := func() {
				e.Conn = oneWay
				e.check(true)
				e.Conn = working
			}
			nominateOneWay()
			e.check(true)
			e.transport.mu.Lock()
			e.transport.active, e.Passive = active, active
			e.transport.mu.Unlock()
			nominateOneWay()
			e.handshake(t, dtls.SRTP_AEAD_AES_128_GCM)

			nominateOneWay()
			must(t, e.transport.Write(media(1)))
			e.expect(t, media(1))

			e.Conn = oneWay // the firewall has opened, and the peer changes over
			e.Send(media(2))
			e.expect(t, media(2))
		})
	}
}
