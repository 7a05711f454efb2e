package setup

import (
	"fmt"
	"net"
	"net/netip"
	"strings"

	"bellwether/appliance/trust/joining"
	"bellwether/cscf/diameter"
	"bellwether/tui/wizard"
)

const subscriberText = `
For each subscriber, in the WebUI:
  an MSISDN, with its country code
  the APN ims with QCI 5, and in it a PCC rule with QCI 1 and 128 kbit/s
  as GBR and MBR in both directions
`

// networkText takes the service address and the machine's own.
const networkText = `
Between the handsets and this machine:
  a route on this machine to their subnet, through the UPF
  no NAT: exempt from the UPF's masquerading
    %s, the service address
    %s and this machine's other addresses
  firewalls that pass ESP (IP protocol 50), SIP and RTP
`

// Open5GS returns what to enter in Open5GS for this machine; "" unless IsMobile.
func Open5GS(a wizard.Answers) string {
	if !IsMobile(a) {
		return ""
	}
	var b strings.Builder
	n, founder := nodeOf(a), a[cluster] == mobile
	host := joining.MobileHost(n.Domain)
	fmt.Fprintf(&b, "\nAdd this to Open5GS, and restart the daemons whose files change.\n\n/etc/open5gs/smf.yaml, under smf:\n  p-cscf:\n    - %s\n", a[service])
	for _, p := range mobilePeers(a) {
		fmt.Fprintf(&b, "\n/etc/freeDiameter/%s.conf:\n", p.Role)
		if founder {
			b.WriteString(listenOn(p.Connect))
		}
		if founder && p.Role == hss {
			b.WriteString(connectPeer(host, n.own().Addr()))
		}
		serving := []joining.Member{{Name: n.name, Addr: n.own().String()}}
		if founder {
			serving, _ = founders(a, "") // they were checked
		} else {
			b.WriteString("  # unless it lists this node already\n")
		}
		for _, m := range serving {
			b.WriteString(connectPeer(diameter.MemberHost(m.Name, host), addrOf(m).Addr()))
		}
	}
	if founder {
		b.WriteString(subscriberText)
	}
	fmt.Fprintf(&b, networkText, a[service], n.own().Addr())
	return b.String()
}

// listenOn has a daemon listen at an address: Open5GS comes with loopback addresses.
func listenOn(address string) (lines string) {
	host, port, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err != nil {
		lines = "  # ListenOn must include the address of " + host + "\n"
	} else if !ip.IsLoopback() {
		lines = fmt.Sprintf("  ListenOn = %q;\n", host)
	}
	if port != "3868" {
		lines += "  Port = " + port + "; SecPort = 0; # tell its other peers this port\n"
	}
	return lines
}

// connectPeer admits an Origin-Host, from any address. The short watchdog lets freeDiameter
// give up the connection of a dead node sooner.
func connectPeer(host string, at netip.Addr) string {
	return fmt.Sprintf("  ConnectPeer = %q\n    { ConnectTo = %q; No_TLS; No_SCTP; TwTimer = 6; };\n", host, at)
}
