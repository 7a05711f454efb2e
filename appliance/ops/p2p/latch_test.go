package p2p

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/mediaserver"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestVoicemailPlaysToThePhoneBehindANATAndNoStranger(t *testing.T) {
	ring := newRing(t, 2, "1001", "1002")
	alice, bob := newPhone(t, "1001", ring[0], true), newPhone(t, "1002", ring[1], true)
	_, err := mediaserver.Admin{Store: ring[0].Client, Domain: domain}.SetMailbox(t.Context(), alice.user, api.MailboxChange{PIN: "4711"})
	must(t, err)
	inner, stranger := newAddress(), newAddress()
	dial := func(uri string) {
		m := alice.request("INVITE", uri, "Bellwether-Source: "+stranger.String()+";sdp="+inner.String())
		m.SetBody(sdp.ContentType, []byte("v=0\r\nc="+sdp.Connection(inner)+"\r\nm=audio 4000 RTP/AVP 0\r\n"))
		alice.send(alice.authorized(m))
	}
	dial("sip:*97@" + domain)
	ok := alice.expect(200)
	target := alice.acknowledge(ok)
	answer, err := sdp.Parse(string(ok.Body()), 1)
	must(t, err)
	listen := func(addr netip.Addr) *net.UDPConn {
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: addr.AsSlice()})
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	hears := func(conn *net.UDPConn) bool {
		must(t, conn.SetReadDeadline(time.Now().Add(20*time.Millisecond)))
		_, err := conn.Read(make([]byte, 1500))
		return err == nil
	}
	other, nat := listen(stranger), listen(netip.MustParseAddrPort(alice.udp.LocalAddr().String()).Addr())
	// Both send a stream, as phones do: the answer does not wait for the relay to open its port.
	var sequence byte
	eventually.True(t, soak.HangTimeout, "the phone hears its mailbox", func() bool {
		sequence++
		for i, conn := range []*net.UDPConn{other, nat} {
			_, err := conn.WriteToUDPAddrPort([]byte{0x80, 3: sequence, 11: byte(1 + i), 171: 0}, netip.AddrPortFrom(alice.server.Addr(), answer.Sections[0].Port))
			must(t, err)
		}
		return hears(nat)
	})
	if hears(other) {
		t.Error("the stranger hears the mailbox")
	}
	alice.send(inDialog(alice, "BYE", target, ok, true))
	alice.expect(200)

	bob.register(200)
	dial(uriOf(bob))
	if got := header(bob.expect("INVITE"), "Bellwether-Source"); got != "" {
		t.Errorf("a phone gets the source %s", got)
	}
}
