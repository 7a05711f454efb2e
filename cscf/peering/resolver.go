package peering

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
)

const (
	refreshAfter  = 30 * time.Second // the system's resolver does not tell the TTL
	retryAfter    = 2 * time.Second  // of a lookup that failed
	lookupTimeout = 5 * time.Second
	maxNames      = 1024
	maxNameLength = 255
	maxTargets    = 8 // SRV records that are followed
	defaultPort   = 5060
)

var (
	errNoAddress = errors.New("the name has no address")
	errTooMany   = errors.New("too many names are being resolved")
)

// DNS is the part of net.Resolver that a Resolver uses.
type DNS interface {
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Resolver caches the addresses of peers' names (RFC 3263 §4.2, without NAPTR). A name keeps
// its addresses while DNS is down. The zero value is ready, and safe for concurrent use.
type Resolver struct {
	DNS DNS // nil: the system's

	mu    sync.Mutex
	names map[query]*answer
}

type query struct {
	host      string
	port      uint16 // 0: by SRV
	transport sipmsg.Transport
}

type answer struct {
	addrs   []netip.AddrPort
	err     error // while there is no address
	expires time.Time
}

// resolve returns at least one address, or an error.
func (r *Resolver) resolve(q query) ([]netip.AddrPort, error) {
	if len(q.host) > maxNameLength {
		return nil, errNoAddress
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	a := r.names[q]
	if a == nil {
		if len(r.names) >= maxNames {
			maps.DeleteFunc(r.names, func(_ query, a *answer) bool { return now.Sub(a.expires) > refreshAfter })
		}
		if len(r.names) >= maxNames {
			return nil, errTooMany
		}
		if r.names == nil {
			r.names = make(map[query]*answer)
		}
		q.host, a = strings.Clone(q.host), new(answer)
		r.names[q] = a
	}
	if now.After(a.expires) {
		if a.expires = now.Add(lookupTimeout); len(a.addrs) == 0 {
			a.err = ErrResolving
		}
		go r.refresh(q, a)
	}
	return a.addrs, a.err
}

func (r *Resolver) refresh(q query, a *answer) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	addrs, err := lookup(ctx, cmp.Or(r.DNS, DNS(net.DefaultResolver)), q)
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(addrs) > 0 {
		*a = answer{addrs: addrs, expires: time.Now().Add(refreshAfter)}
		return
	}
	if a.expires = time.Now().Add(retryAfter); len(a.addrs) == 0 {
		a.err = cmp.Or(err, errNoAddress)
	}
}

// Lookup returns the addresses of a URI, without a cache. It blocks.
func Lookup(ctx context.Context, dns DNS, u sipmsg.URI) ([]netip.AddrPort, error) {
	if addr, literal := u.HostPort(); literal {
		return []netip.AddrPort{addr}, nil
	}
	return lookup(ctx, dns, queryOf(u))
}

func queryOf(u sipmsg.URI) query {
	name, _ := u.Params.Value("transport")
	transport, _ := sipmsg.ParseTransport(cmp.Or(name, "udp"))
	return query{u.Host, uint16(u.Port), transport}
}

// lookup sorts its result, so that every worker sends the requests of a dialog to one server.
func lookup(ctx context.Context, dns DNS, q query) (addrs []netip.AddrPort, err error) {
	var targets []*net.SRV
	if q.port == 0 { // without SRV records, the name itself is the target
		_, targets, _ = dns.LookupSRV(ctx, "sip", strings.ToLower(q.transport.String()), q.host)
	}
	if len(targets) == 0 {
		targets = []*net.SRV{{Target: q.host, Port: cmp.Or(q.port, defaultPort)}}
	}
	slices.SortFunc(targets, func(a, b *net.SRV) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Target, b.Target), cmp.Compare(a.Port, b.Port))
	})
	for _, t := range targets[:min(len(targets), maxTargets)] {
		var ips []netip.Addr
		ips, err = dns.LookupNetIP(ctx, "ip", t.Target)
		slices.SortFunc(ips, netip.Addr.Compare)
		for _, ip := range ips {
			addrs = append(addrs, netip.AddrPortFrom(ip, t.Port))
		}
	}
	return addrs, err
}
