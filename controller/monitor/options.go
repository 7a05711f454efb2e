package monitor

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"time"

	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
)

// probeWithin is how long a probe waits for its answer.
const probeWithin = 950 * time.Millisecond

// probeCallID begins the Call-ID of a probe.
const probeCallID = sipmsg.KeepAliveCallID + "ready-"

// sendOptions sends an OPTIONS over UDP, again after each pause, and returns the status line of
// the response. With a nil source the kernel chooses one. Each probe has a new port, as a new phone has.
func sendOptions(ctx context.Context, m machine.Machine, source net.Addr, to netip.AddrPort, pause time.Duration) ([]byte, error) {
	c, err := m.Dial(ctx, net.Dialer{LocalAddr: source}, "udp", to.String())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoPath, err)
	}
	defer func() { _ = c.Close() }()                         // nothing is pending
	defer context.AfterFunc(ctx, func() { _ = c.Close() })() // which ends the read
	request := fmt.Appendf(nil, "OPTIONS sip:%[1]s SIP/2.0\r\nVia: SIP/2.0/UDP %[2]s;branch=z9hG4bK%[4]s;rport\r\nMax-Forwards: 70\r\n"+
		"From: <sip:ready@%[2]s>;tag=%[4]s\r\nTo: <sip:%[1]s>\r\nCall-ID: %[3]s%[4]s\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n",
		to, c.LocalAddr(), probeCallID, rand.Text())
	response := make([]byte, 256) // for its first line
	for left := probeWithin; left > 0; left -= pause {
		if _, err := c.Write(request); err != nil {
			return nil, fmt.Errorf("%w: %w", errNoPath, err) // as by this machine's firewall
		}
		_ = c.SetReadDeadline(time.Now().Add(min(pause, left))) // a closed socket fails at the read
		if n, err := c.Read(response); err == nil {
			line, _, _ := bytes.Cut(response[:n], []byte("\r\n"))
			return line, nil
		}
	}
	return nil, fmt.Errorf("no answer to OPTIONS on the P-CSCF port %s", to)
}

// sourceFor returns the address from which this machine sends to another; false if it has no route there.
func sourceFor(ctx context.Context, m machine.Machine, to netip.AddrPort) (netip.Addr, bool) {
	c, err := m.Dial(ctx, net.Dialer{}, "udp", to.String())
	if err != nil {
		return netip.Addr{}, false
	}
	defer func() { _ = c.Close() }() // nothing was sent
	local, ok := c.LocalAddr().(*net.UDPAddr)
	return local.AddrPort().Addr().Unmap(), ok
}
