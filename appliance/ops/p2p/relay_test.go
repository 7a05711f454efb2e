package p2p

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// talker is a phone with a socket for RTP.
type talker struct {
	*phone
	rtp      machine.UDPConn
	remote   netip.AddrPort // in the last SDP that it has got
	sequence byte
}

func newTalker(t *testing.T, user string, server *node, behindNAT bool) *talker {
	p := newPhone(t, user, server, behindNAT)
	rtp, err := machineOf(t).ListenUDP(net.ListenConfig{}, "udp", netip.AddrPortFrom(p.udp.LocalAddr().(*net.UDPAddr).AddrPort().Addr(), 0))
	must(t, err)
	t.Cleanup(func() { must(t, rtp.Close()) })
	if behindNAT { // at an address of this machine, so that nothing leaves it
		p.contact = netip.AddrPortFrom(newAddress(), 5060).String()
	}
	p.register(200)
	return &talker{phone: p, rtp: rtp}
}

// described adds SDP, with the address that the phone claims.
func (k *talker) described(m *sipmsg.Message) *sipmsg.Message {
	addr := netip.MustParseAddrPort(k.contact).Addr()
	m.SetBody(sdp.ContentType, fmt.Appendf(nil, "v=0\r\nc=%s\r\nm=audio %d RTP/AVP 0\r\n", sdp.Connection(addr), k.rtp.LocalAddr().(*net.UDPAddr).Port))
	return m
}

// takes is expect for a message with SDP.
func (k *talker) takes(want any) *sipmsg.Message {
	k.t.Helper()
	m := k.expect(want)
	d, err := sdp.Parse(string(m.Body()), 1)
	must(k.t, err)
	for addr := range sdp.Addresses(m) {
		k.remote = netip.AddrPortFrom(addr, d.Sections[0].Port)
	}
	return m
}

func (k *talker) invites(callee *talker) {
	k.send(k.authorized(k.described(k.request("INVITE", uriOf(callee.phone)))))
}

// accepts answers an INVITE, and returns the 200 as the caller gets it.
func (k *talker) accepts(invite *sipmsg.Message, caller *talker) *sipmsg.Message {
	k.t.Helper()
	resp := k.described(invite.Response(200, "", k.user+k.udp.LocalAddr().(*net.UDPAddr).IP.String()))
	resp.Add(sipmsg.Contact, "<sip:"+k.contact+">")
	for route := range invite.Values(sipmsg.RecordRoute) {
		resp.Add(sipmsg.RecordRoute, route)
	}
	k.send(resp)
	return caller.takes(200)
}

// talksTo waits until each phone has got a new packet of the other.
func (k *talker) talksTo(other *talker) {
	k.t.Helper()
	pair, heard, word := [2]*talker{k, other}, [2]bool{}, k.sequence+1
	eventually.True(k.t, soak.HangTimeout, "the phones hear each other", func() bool {
		for i, p := range pair {
			p.sequence++
			_, err := p.rtp.WriteToUDPAddrPort([]byte{0x80, 3: p.sequence, 11: byte(1 + i), 12: word, 171: 0}, p.remote)
			must(k.t, err)
		}
		for i, p := range pair {
			must(k.t, p.rtp.SetReadDeadline(time.Now().Add(20*time.Millisecond)))
			b := make([]byte, 1500)
			_, err := p.rtp.Read(b)
			heard[i] = heard[i] || err == nil && b[11] == byte(2-i) && b[12] == word
		}
		return heard[0] && heard[1]
	})
}

// awaitFreed waits until nobody has the ports that the phones were given.
func awaitFreed(t *testing.T, all ...*talker) {
	t.Helper()
	for _, k := range all {
		eventually.NoError(t, soak.HangTimeout, func() error {
			c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(k.remote))
			if err != nil {
				return err
			}
			return c.Close()
		})
	}
}

func TestTheRelayServesTheForkThatAnswersAndOutlastsARestart(t *testing.T) {
	ring := newRing(t, 2, "1001", "1002")
	alice := newTalker(t, "1001", ring[0], true)
	desk, mobile := newTalker(t, "1002", ring[1], true), newTalker(t, "1002", ring[1], true)
	alice.invites(desk)
	ringing := desk.takes("INVITE")
	desk.respond(ringing, 180)
	alice.expect(180)
	ok := mobile.accepts(mobile.takes("INVITE"), alice)
	target := alice.acknowledge(ok)
	mobile.expect("ACK")
	desk.respond(desk.expect("CANCEL"), 200)
	desk.respond(ringing, 487)
	alice.talksTo(mobile)
	awaitFreed(t, desk)

	for i, n := range ring {
		n.stop()
		ring[i] = start(t, n.Dir, nil)
	}
	alice.talksTo(mobile)
	alice.send(inDialog(alice.phone, "BYE", target, ok, true))
	mobile.respond(mobile.expect("BYE"), 200)
	alice.expect(200)
	awaitFreed(t, alice, mobile)
}

func TestTheRelayIsOnlyForPhonesBehindNATs(t *testing.T) {
	pn := newRing(t, 1, "1001", "1002", "1003")[0]
	alice, bob, carol := newTalker(t, "1001", pn, false), newTalker(t, "1002", pn, false), newTalker(t, "1003", pn, true)
	for callee, want := range map[*talker]netip.Addr{bob: netip.MustParseAddrPort(bob.contact).Addr(), carol: pn.Address} {
		alice.invites(callee)
		alice.acknowledge(callee.accepts(callee.takes("INVITE"), alice))
		callee.expect("ACK")
		if alice.talksTo(callee); alice.remote.Addr() != want {
			t.Errorf("the audio for %s goes to %v, want %v", callee.user, alice.remote, want)
		}
	}
}

func TestACancelledCallFreesItsPorts(t *testing.T) {
	pn := newRing(t, 1, "1001", "1002")[0]
	alice, bob := newTalker(t, "1001", pn, true), newTalker(t, "1002", pn, true)
	invite := alice.authorized(alice.described(alice.request("INVITE", uriOf(bob.phone))))
	alice.send(invite)
	ringing := bob.takes("INVITE")
	bob.send(bob.described(ringing.Response(183, "", "early")))
	alice.takes(183)
	alice.talksTo(bob)
	cseq, _ := invite.CSeq()
	alice.send(alice.request("CANCEL", invite.RequestURI(), "Via: "+header(invite, "Via"), "Call-ID: "+invite.CallID(), fmt.Sprint("CSeq: ", cseq, " CANCEL")))
	bob.respond(bob.expect("CANCEL"), 200)
	bob.respond(ringing, 487)
	awaitFreed(t, alice, bob)
}
