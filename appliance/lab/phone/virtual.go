package phone

import (
	"context"
	"net"
	"net/netip"

	"bellwether/controller/machine"
	"bellwether/media/rtp"
)

// virtual opens the sockets of a phone on a simulated machine.
type virtual struct{ machine.Virtual }

func (v virtual) listen(at netip.AddrPort) (rtp.Conn, netip.AddrPort, error) {
	c, err := v.ListenUDP(at)
	if err != nil {
		return nil, netip.AddrPort{}, err
	}
	return c, c.LocalAddr().(*net.UDPAddr).AddrPort(), nil
}

func (v virtual) dial(ctx context.Context, from, to netip.AddrPort) (net.Conn, error) {
	return v.Dial(ctx, "tcp", net.TCPAddrFromAddrPort(from), to.String())
}
