// Package locate finds the transport and the servers of a SIP URI by NAPTR, SRV, A and AAAA
// records (RFC 3263 §4). It sends no SIP. The same records and seed give the same order.
//
// A query that fails is not one without records: its part of the last result stays, and the
// transport with it. A failure never leads from TLS to another transport.
package locate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
)

const (
	maxTargets    = 16              // SRV records that are followed
	maxAddrs      = 32              // of one target
	naptrTimeout  = 2 * time.Second // some home routers drop every such query
	queryTimeout  = 3 * time.Second
	lookupTimeout = 10 * time.Second
)

// DNS is a resolver. A name without records is no error.
type DNS interface {
	LookupNAPTR(ctx context.Context, name string) ([]NAPTR, error)
	LookupSRV(ctx context.Context, name string) ([]*net.SRV, error)
	// LookupIP may return the addresses of one IP version with the error of the other.
	LookupIP(ctx context.Context, host string) ([]netip.Addr, error)
	// LookupHosts reads the hosts file.
	LookupHosts(host string) []netip.Addr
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

// Query asks for the servers of a URI.
type Query struct {
	URI       sipmsg.URI
	Transport sipmsg.Transport // 0: that of the URI, or else by DNS
	Seed      string           // decides among equal priorities, by weight
	Last      Result           // of the same query, if there is one; it may have only a Transport
	// OrHost takes the name's own addresses if SRV fails and there is no last result. Otherwise
	// only the hosts file can help then, since those addresses may be a web server's.
	OrHost bool
}

// Result is the answer to a Query. Its CBOR keys are stored.
type Result struct {
	Transport sipmsg.Transport `cbor:"1,keyasint"`
	Service   string           `cbor:"2,keyasint,omitempty"` // the name of the SRV records
	Targets   []Target         `cbor:"3,keyasint"`

	Failure error `cbor:"-"` // of the first query that failed
	Stale   bool  `cbor:"-"` // targets or addresses are those of the last result
	Guessed bool  `cbor:"-"` // the transport is not TLS, but the query that failed might have selected TLS
}

// Target is the host of an SRV record, or else of the URI.
type Target struct {
	Host  string       `cbor:"1,keyasint"`
	Port  uint16       `cbor:"2,keyasint"`
	Addrs []netip.Addr `cbor:"3,keyasint,omitempty"`
}

// Servers lists the addresses, the best first.
func (r Result) Servers() (servers []netip.AddrPort) {
	for _, t := range r.Targets {
		for _, ip := range t.Addrs {
			if a := netip.AddrPortFrom(ip, t.Port); !slices.Contains(servers, a) {
				servers = append(servers, a)
			}
		}
	}
	return servers
}

func portOf(u sipmsg.URI, transport sipmsg.Transport) uint16 {
	if transport == sipmsg.TLS {
		return cmp.Or(uint16(u.Port), 5061)
	}
	return cmp.Or(uint16(u.Port), 5060)
}

// Lookup returns at least one server, or an error. It blocks for at most 10 s.
func Lookup(ctx context.Context, dns DNS, q Query) (Result, error) {
	q.Transport = cmp.Or(q.Transport, Transport(q.URI))
	if addr, literal := q.URI.HostPort(); literal {
		r := q.ownHost(q.Transport, nil)
		r.Targets[0].Addrs = []netip.Addr{addr.Addr().Unmap()}
		return r, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	r, err := q.targets(ctx, dns)
	if err != nil {
		return Result{}, err
	}
	r.Guessed = r.Failure != nil && q.Transport == 0 && q.Last.Transport == 0 && r.Transport != sipmsg.TLS
	err = r.addresses(ctx, dns, q.Last)
	if r.Failure = cmp.Or(r.Failure, err); len(r.Servers()) == 0 {
		return Result{}, cmp.Or(err, fmt.Errorf("lookup %s: no such host", r.Targets[0].Host))
	}
	return r, nil
}

// ownHost is the result without SRV records.
func (q Query) ownHost(transport sipmsg.Transport, failure error) Result {
	transport = cmp.Or(transport, sipmsg.UDP)
	return Result{Transport: transport, Targets: []Target{{Host: q.URI.Host, Port: portOf(q.URI, transport)}}, Failure: failure}
}

// targets finds the transport and the hosts.
func (q Query) targets(ctx context.Context, dns DNS) (Result, error) {
	services, selected, failure := q.services(ctx, dns)
	for _, s := range services {
		targets, err := q.lookupSRV(ctx, dns, s.name)
		if len(targets) > 0 {
			return Result{Transport: s.transport, Service: s.name, Targets: targets, Failure: failure}, nil
		}
		if err != nil {
			return q.fallBack(dns, selected, err)
		}
	}
	if failure != nil && q.Last.Transport == sipmsg.TLS {
		return q.fallBack(dns, selected, failure)
	}
	return q.ownHost(q.Transport, failure), nil
}

// fallBack is the result when DNS cannot name the targets.
func (q Query) fallBack(dns DNS, selected sipmsg.Transport, failure error) (Result, error) {
	switch last := q.Last; {
	case len(last.Targets) > 0:
		return Result{Transport: last.Transport, Service: last.Service, Targets: slices.Clone(last.Targets), Failure: failure, Stale: last.Service != ""}, nil
	case q.OrHost || len(dns.LookupHosts(q.URI.Host)) > 0:
		return q.ownHost(cmp.Or(q.Transport, last.Transport, selected), failure), nil
	}
	return Result{}, failure
}

// services lists the SRV names to try. selected is the transport that NAPTR prefers, if any.
func (q Query) services(ctx context.Context, dns DNS) (_ []service, selected sipmsg.Transport, failure error) {
	if q.URI.Port != 0 {
		return nil, 0, nil
	}
	host := q.URI.Host
	if strings.Contains(host, ".") { // only a single label takes the search list
		host = strings.TrimSuffix(host, ".") + "."
	}
	all := []service{{sipmsg.UDP, "SIP+D2U", "_sip._udp." + host}, {sipmsg.TCP, "SIP+D2T", "_sip._tcp." + host}, {sipmsg.TLS, "SIPS+D2T", "_sips._tcp." + host}}
	if q.Transport != 0 {
		return only(q.Transport, all), 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, naptrTimeout)
	defer cancel()
	records, err := dns.LookupNAPTR(ctx, host)
	if err != nil {
		return withoutNAPTR(q.Last, all), 0, err
	}
	slices.SortFunc(records, func(a, b NAPTR) int {
		return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.Preference, b.Preference), cmp.Compare(a.Service, b.Service))
	})
	var offered []service
	for _, r := range records {
		if i := slices.IndexFunc(all, func(s service) bool { return strings.EqualFold(s.naptr, r.Service) }); i >= 0 && len(offered) < maxTargets {
			offered, selected = append(offered, service{transport: all[i].transport, name: r.Replacement}), cmp.Or(selected, all[i].transport)
		}
	}
	return append(offered, all...), selected, nil
}

func only(transport sipmsg.Transport, all []service) []service {
	return slices.DeleteFunc(slices.Clone(all), func(s service) bool { return s.transport != transport })
}

// withoutNAPTR orders the SRV names when NAPTR has failed: the last transport first, or else TLS.
func withoutNAPTR(last Result, all []service) (services []service) {
	if last.Service != "" {
		services = []service{{transport: last.Transport, name: last.Service}}
	}
	first := cmp.Or(last.Transport, sipmsg.TLS)
	if services = append(services, only(first, all)...); last.Transport == sipmsg.TLS {
		return services
	}
	return append(services, slices.DeleteFunc(all, func(s service) bool { return s.transport == first })...)
}

func (q Query) lookupSRV(ctx context.Context, dns DNS, name string) (targets []Target, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	records, err := dns.LookupSRV(ctx, name)
	slices.SortFunc(records, func(a, b *net.SRV) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(draw(a, q.Seed), draw(b, q.Seed)))
	})
	for _, r := range records {
		if r.Target != "." && r.Port != 0 && len(targets) < maxTargets {
			targets = append(targets, Target{Host: r.Target, Port: r.Port})
		}
	}
	return targets, err
}

// draw is least for a record with a probability that is proportional to its weight (RFC 2782).
func draw(r *net.SRV, seed string) float64 {
	sum := sha256.Sum256(fmt.Append(nil, seed, r.Target, r.Port))
	uniform := (float64(binary.BigEndian.Uint32(sum[:])) + 0.5) / (1 << 32)
	return -math.Log(uniform) / (float64(r.Weight) + 0.01)
}

// addresses resolves all targets at once, so that one timeout does not starve the others.
func (r *Result) addresses(ctx context.Context, dns DNS, last Result) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	errs := make([]error, len(r.Targets))
	var wg sync.WaitGroup
	for i := range r.Targets {
		t := &r.Targets[i]
		if t.Addrs = dns.LookupHosts(t.Host); len(t.Addrs) == 0 {
			wg.Go(func() { t.Addrs, errs[i] = dns.LookupIP(ctx, t.Host) })
		}
	}
	wg.Wait()
	for i, t := range r.Targets {
		if errs[i] != nil {
			kept := last.missingFrom(t)
			t.Addrs, r.Stale = slices.Concat(t.Addrs, kept), r.Stale || len(kept) > 0
		}
		r.Targets[i].Addrs = usable(t.Addrs)
	}
	return cmp.Or(errs...)
}

// missingFrom returns r's addresses of a target, of the IP versions that t lacks.
func (r Result) missingFrom(t Target) []netip.Addr {
	i := slices.IndexFunc(r.Targets, func(old Target) bool { return strings.EqualFold(old.Host, t.Host) })
	if i < 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Targets[i].Addrs), func(old netip.Addr) bool {
		return slices.ContainsFunc(t.Addrs, func(a netip.Addr) bool { return a.Unmap().Is4() == old.Is4() })
	})
}

func usable(all []netip.Addr) (addrs []netip.Addr) {
	for _, a := range all {
		if a = a.Unmap(); !a.IsUnspecified() && !a.IsMulticast() {
			addrs = append(addrs, a)
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return addrs[:min(len(addrs), maxAddrs)]
}
