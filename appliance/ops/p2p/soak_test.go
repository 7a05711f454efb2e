//go:build soak

package p2p

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/ivr/ivrtest"
	sdp "bellwether/media/offer"
)

func TestALeaveKeepsTheRecordingInProgress(t *testing.T) {
	ring := newRing(t, 2, "1001", "1002")
	admin := mediaserver.Admin{Store: ring[1].Client, Domain: domain}
	_, err := admin.SetMailbox(t.Context(), "1002", api.MailboxChange{})
	must(t, err)
	alice := newPhone(t, "1001", ring[0], true)
	media, err := net.ListenUDP("udp", &net.UDPAddr{IP: alice.udp.LocalAddr().(*net.UDPAddr).IP}) // the NAT's
	must(t, err)
	defer func() { must(t, media.Close()) }()
	own, invite := netip.MustParseAddrPort(alice.contact).Addr(), alice.request("INVITE", "sip:1002@"+domain)
	invite.SetBody("application/sdp", fmt.Appendf(nil, "v=0\r\no=- 1 1 IN IP4 %[1]s\r\ns=-\r\nc=IN IP4 %[1]s\r\nt=0 0\r\nm=audio %d RTP/AVP 0\r\n", own, 4000))
	alice.send(alice.authorized(invite))
	ok := alice.expect(200)
	alice.acknowledge(ok)
	answer, err := sdp.Parse(ok.Body())
	must(t, err)
	packet := rtp.Packet{Version: 2, SSRC: 7, Payload: g711.PCMU.Encode(nil, ivrtest.Tone(800, 20*time.Millisecond))}
	for range 700 { // the greeting, and some seconds more
		packet.SequenceNumber, packet.Timestamp = packet.SequenceNumber+1, packet.Timestamp+160
		b, _ := packet.Marshal()
		_, err := media.WriteToUDPAddrPort(b, netip.AddrPortFrom(ring[0].Address, answer.Media[0].Port))
		must(t, err)
		time.Sleep(20 * time.Millisecond)
	}
	ring[0].change(t, ring[1].to(api.AddHolderOp))
	must(t, ring[1].LeaveRing(t.Context(), string(ring[0].Peer()), false))
	if box, err := admin.Mailbox(t.Context(), "1002"); len(box.Messages) != 1 {
		t.Errorf("got %+v, %v, want one message", box, err)
	}
}
