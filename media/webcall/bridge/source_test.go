package bridge

import (
	"bytes"
	"net/netip"
	"testing"

	"bellwether/cscf/cscftest"
	"bellwether/media/stream"
)

func TestAStrangerDoesNotTakeTheCallOfAPhoneBehindANAT(t *testing.T) {
	c := newCall(t)
	c.setPage(Page{Audio: true})
	own, nat, stranger := c.offer().Media[0], newSocket(t, "127.77.21.2"), newSocket(t, "127.77.21.3")
	nat.to = netip.AddrPortFrom(own.Addr, own.Port)
	stranger.to = nat.to
	answer := bytes.ReplaceAll(newPhone(t).sdp("0"), []byte("127.0.0.1"), []byte("127.77.21.1"))
	must(t, c.SetAnswer(answer, Source{Hop: netip.MustParseAddr("127.77.21.2")}))
	c.Talk()
	send(stranger, 1, 0, 1, 0, 1)
	send(nat, 2, 0, 1, 0, 2)
	equal(t, "at the page", next(t, c.heard)[0], 2)
	must(t, c.WriteFrame(0, 0, []byte{3}))
	equal(t, "at the phone", receive(t, nat).Payload[0], 3)
}

func TestTheAddressOfThePeersSIP(t *testing.T) {
	addr := netip.MustParseAddr
	node, server, nat, private := addr("2001:db8::1"), addr("198.51.100.1"), addr("203.0.113.7"), addr("10.0.0.7")
	d := stream.Destinations{Own: addr("192.0.2.1"), State: cscftest.New(t).State}
	equal(t, "our cluster states it", Source{node, nat, server}.signalling(d), nat)
	equal(t, "another server may pass on a phone's claim", Source{server, private, private}.signalling(d), server)
	equal(t, "a public Contact", Source{Hop: server, Contact: nat}.signalling(d), nat)
	equal(t, "a Contact at this machine", Source{Hop: server, Contact: d.Own}.signalling(d), server)
}
