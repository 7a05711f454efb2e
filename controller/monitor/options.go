package monitor

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
)

// probeWithin is how long a probe waits for its answer.
const probeWithin = 950 * time.Millisecond

// probeCallID begins the Call-ID of a probe.
const probeCallID = sipmsg.KeepAliveCallID + "ready-"

// sipProbe is a request over UDP that changes nothing. Each has a new port, as a new phone has.
type sipProbe struct {
	from    net.Addr // nil: the kernel chooses
	to      netip.AddrPort
	account string        // if set, the probe is a REGISTER of this URI without Contact, else an OPTIONS
	pause   time.Duration // after which it is sent again
}

func (p sipProbe) request(local net.Addr) []byte {
	method, from, to := "OPTIONS", "sip:ready@"+local.String(), "sip:"+p.to.String()
	target := to
	if _, domain, registers := strings.Cut(p.account, "@"); registers {
		method, target, from, to = "REGISTER", "sip:"+domain, p.account, p.account
	}
	return fmt.Appendf(nil, "%[1]s %[2]s SIP/2.0\r\nVia: SIP/2.0/UDP %[3]s;branch=z9hG4bK%[4]s;rport\r\nMax-Forwards: 70\r\n"+
		"From: <%[5]s>;tag=%[4]s\r\nTo: <%[6]s>\r\nCall-ID: %[7]s%[4]s\r\nCSeq: 1 %[1]s\r\nContent-Length: 0\r\n\r\n",
		method, target, local, rand.Text(), from, to, probeCallID)
}

// send returns the status line of the response.
func (p sipProbe) send(ctx context.Context, m machine.Machine) ([]byte, error) {
	c, err := m.Dial(ctx, net.Dialer{LocalAddr: p.from}, "udp", p.to.String())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoPath, err)
	}
	defer func() { _ = c.Close() }()                         // nothing is pending
	defer context.AfterFunc(ctx, func() { _ = c.Close() })() // which ends the read
	request := p.request(c.LocalAddr())
	response := make([]byte, 256) // for its first line
	for left := probeWithin; left > 0; left -= p.pause {
		if _, err := c.Write(request); err != nil {
			return nil, fmt.Errorf("%w: %w", errNoPath, err) // as by this machine's firewall
		}
		_ = c.SetReadDeadline(time.Now().Add(min(p.pause, left))) // a closed socket fails at the read
		if n, err := c.Read(response); err == nil {
			line, _, _ := bytes.Cut(response[:n], []byte("\r\n"))
			return line, nil
		}
	}
	return nil, fmt.Errorf("no answer to OPTIONS on the P-CSCF port %s", p.to)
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
