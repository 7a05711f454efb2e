// Package locate finds the transport and the servers of a SIP URI by NAPTR, SRV, A and AAAA
// records (RFC 3263 §4). It blocks, and has no cache.
//
// The same records and seed give the same order. A NAPTR query that fails counts as one without
// records, because some home routers drop that type. An SRV query that fails is an error: the
// name's own address may be that of a web server.
package locate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"

	"bellwether/cscf/peering"
	"bellwether/cscf/sipmsg"
)

// maxTargets is how many SRV records are followed.
const maxTargets = 16

// DNS is a resolver.
type DNS interface {
	peering.DNS
	LookupNAPTR(ctx context.Context, name string) ([]NAPTR, error)
}

// NAPTR is a record with the flag "s" (RFC 3403).
type NAPTR struct {
	Order, Preference    uint16
	Service, Replacement string
}

type service struct {
	transport sipmsg.Transport
	naptr     string
	name      string // of the SRV records
}

// Transport is the transport that a URI has without DNS; 0 if DNS decides.
func Transport(u sipmsg.URI) sipmsg.Transport {
	name, _ := u.Params.Value("transport")
	named, ok := sipmsg.ParseTransport(name)
	switch _, literal := u.HostPort(); {
	case u.Scheme == "sips":
		return sipmsg.TLS
	case ok:
		return named
	case literal || u.Port != 0:
		return sipmsg.UDP
	}
	return 0
}

// Servers returns at least one server, the best first. seed decides among equal priorities, by weight.
func Servers(ctx context.Context, dns DNS, u sipmsg.URI, seed string) (sipmsg.Transport, []netip.AddrPort, error) {
	transport, port := cmp.Or(Transport(u), sipmsg.UDP), uint16(5060)
	if transport == sipmsg.TLS {
		port = 5061
	}
	port = cmp.Or(uint16(u.Port), port)
	if addr, literal := u.HostPort(); literal {
		return transport, []netip.AddrPort{netip.AddrPortFrom(addr.Addr().Unmap(), port)}, nil
	}
	targets := []*net.SRV{{Target: u.Host, Port: port}}
	for _, s := range services(ctx, dns, u) {
		_, records, err := dns.LookupSRV(ctx, "", "", s.name)
		if records = slices.DeleteFunc(records, func(r *net.SRV) bool { return r.Target == "." }); len(records) > 0 {
			transport, targets = s.transport, records
			break
		}
		if e, ok := errors.AsType[*net.DNSError](err); err != nil && (!ok || !e.IsNotFound) {
			return 0, nil, err
		}
	}
	slices.SortFunc(targets, func(a, b *net.SRV) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(draw(a, seed), draw(b, seed)))
	})
	servers, err := addresses(ctx, dns, targets[:min(len(targets), maxTargets)])
	return transport, servers, err
}

// services lists the SRV names to try.
func services(ctx context.Context, dns DNS, u sipmsg.URI) []service {
	if u.Port != 0 {
		return nil
	}
	host := strings.TrimSuffix(u.Host, ".") + "."
	all := []service{{sipmsg.UDP, "SIP+D2U", "_sip._udp." + host}, {sipmsg.TCP, "SIP+D2T", "_sip._tcp." + host}, {sipmsg.TLS, "SIPS+D2T", "_sips._tcp." + host}}
	if given := Transport(u); given != 0 {
		return slices.DeleteFunc(all, func(s service) bool { return s.transport != given })
	}
	records, _ := dns.LookupNAPTR(ctx, host)
	slices.SortFunc(records, func(a, b NAPTR) int {
		return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.Preference, b.Preference), cmp.Compare(a.Service, b.Service))
	})
	var offered []service
	for _, r := range records {
		if i := slices.IndexFunc(all, func(s service) bool { return strings.EqualFold(s.naptr, r.Service) }); i >= 0 {
			offered = append(offered, service{transport: all[i].transport, name: r.Replacement})
		}
	}
	return append(offered, all...)
}

// draw is least for a record with a probability that is proportional to its weight (RFC 2782).
func draw(r *net.SRV, seed string) float64 {
	sum := sha256.Sum256(fmt.Append(nil, seed, r.Target, r.Port))
	uniform := (float64(binary.BigEndian.Uint32(sum[:])) + 0.5) / (1 << 32)
	return -math.Log(uniform) / (float64(r.Weight) + 0.01)
}

func addresses(ctx context.Context, dns DNS, targets []*net.SRV) (servers []netip.AddrPort, failed error) {
	for _, t := range targets {
		ips, err := dns.LookupNetIP(ctx, "ip", t.Target)
		failed = cmp.Or(failed, err)
		slices.SortFunc(ips, func(a, b netip.Addr) int { return a.Unmap().Compare(b.Unmap()) })
		for _, ip := range ips {
			if a := netip.AddrPortFrom(ip.Unmap(), t.Port); !a.Addr().IsUnspecified() && !ip.IsMulticast() && !slices.Contains(servers, a) {
				servers = append(servers, a)
			}
		}
	}
	if len(servers) == 0 {
		return nil, cmp.Or(failed, fmt.Errorf("lookup %s: no usable address", targets[0].Target))
	}
	return servers, nil
}
