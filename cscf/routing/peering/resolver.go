package peering

import (
	"cmp"
	"context"
	"net/netip"

	"bellwether/cscf/routing/locate"
	"bellwether/cscf/sipmsg"
)

// Resolver finds the flows to peers. The zero value is ready, and safe for concurrent use.
type Resolver struct{ locate.Cache }

// Lookup returns the addresses of a URI as a Resolver finds them, without a cache. It blocks.
func Lookup(ctx context.Context, dns locate.DNS, u sipmsg.URI) ([]netip.AddrPort, error) {
	r, err := locate.Lookup(ctx, dns, locate.Query{URI: u, Transport: transportOf(u), OrHost: true})
	return r.Servers(), err
}

// transportOf does not ask NAPTR records, which could select TLS.
func transportOf(u sipmsg.URI) sipmsg.Transport {
	name, _ := u.Params.Value("transport")
	transport, _ := sipmsg.ParseTransport(cmp.Or(name, "udp"))
	return transport
}
