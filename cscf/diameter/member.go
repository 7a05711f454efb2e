package diameter

import (
	"slices"
	"strings"
)

// MemberHost returns the Origin-Host of one of the machines that share a host.
func MemberHost(member, host string) string { return member + "." + host }

// answersTo reports whether a Destination-Host means this node. That includes the other
// members, whose place it may have taken.
func (n *Node) answersTo(host string) bool {
	_, shared, _ := strings.Cut(host, ".")
	return strings.EqualFold(host, n.cfg.Host) || n.cfg.Member != "" && strings.EqualFold(shared, n.cfg.Host)
}

// withOwnHost returns the AVPs with the Origin-Host by which the peer knows this connection. It
// does not change them.
func (c *conn) withOwnHost(avps AVPs) AVPs {
	if c.own.Host == c.node.cfg.Host {
		return avps
	}
	avps = slices.Clone(avps)
	if i := slices.IndexFunc(avps, func(a AVP) bool { return a.Attribute == OriginHost }); i >= 0 {
		avps[i] = OriginHost.Text(c.own.Host)
	}
	return avps
}
