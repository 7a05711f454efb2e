package relay

import (
	"net/netip"
	"testing"

	"bellwether/media/relay/session"
)

func TestAPeerOnTheGatewaysMachine(t *testing.T) {
	for name, tt := range map[string]struct {
		sender              netip.Addr
		sends, named, hears bool
	}{
		"hears once it has sent":                    {host(2), true, true, true},
		"gets nothing by SDP alone":                 {host(2), false, true, false},
		"gets nothing at a port that is not in SDP": {host(2), true, false, false},
		"gets nothing by the SDP of a remote party": {host(9), true, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			s, stream, local, remote := newSession(t)
			n.config.Allow = func(to netip.AddrPort, _ session.PortRange) bool { return to.Addr() != host(2) }
			n.config.AllowSource = func(_ netip.AddrPort, sender netip.Addr) bool { return sender == host(2) }
			if stream.Access.Sender = tt.sender; !tt.named {
				stream.Access.Remote = address(host(2))
			}
			must(t, n.Put(s))
			if tt.sends {
				equal(t, "accepted", n.accepts(local, audio(1, 1)), tt.named)
			}
			if tt.hears {
				passes(t, remote, local, audio(2, 1))
				return
			}
			equal(t, "accepted", n.accepts(remote, audio(2, 1)), true)
			local.to = local.addr
			passes(t, local, local, []byte("the first datagram"))
		})
	}
}

func TestALocalPeerMaySendFromTheGatewaysAddress(t *testing.T) {
	n := newNode(t)
	s, stream, local, remote := newSession(t)
	n.config.Allow = func(to netip.AddrPort, _ session.PortRange) bool { return to == remote.addr }
	n.config.AllowSource = func(_ netip.AddrPort, sender netip.Addr) bool { return sender == host(2) }
	stream.Access.Sender = host(2)
	must(t, n.Put(s))
	n.drops(newPhone(t, address(host(1)), local.to), audio(1, 1))
	passes(t, newPhone(t, netip.AddrPortFrom(host(1), local.addr.Port()), local.to), remote, audio(1, 1))
	passes(t, remote, local, audio(2, 1))
}
