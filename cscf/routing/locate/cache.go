package locate

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
)

const (
	refreshAfter  = 30 * time.Second
	retryAfter    = 2 * time.Second // of a lookup that failed
	avoidFor      = time.Minute     // a server that failed
	maxNames      = 1024
	maxNameLength = 255
)

// MaxTries is how many servers one request tries.
const MaxTries = 3

// ErrResolving means that the first lookup of a name is in progress.
var ErrResolving = errors.New("DNS has not answered yet")

// Cache has the servers of URIs whose transport is known, and refreshes them in the background.
// The zero value is ready, and safe for concurrent use.
type Cache struct {
	DNS DNS // nil: the system's

	mu     sync.Mutex
	names  map[cacheKey]*entry
	failed map[netip.AddrPort]time.Time
}

type cacheKey struct {
	host      string
	port      int
	transport sipmsg.Transport
}

type entry struct {
	last    Result
	err     error // while there is no server
	expires time.Time
	pending chan struct{} // closed at the end of the lookup in progress; nil: there is none
}

// Servers returns at least one server, the best first, or an error. It does not block.
func (c *Cache) Servers(u sipmsg.URI, transport sipmsg.Transport) ([]netip.AddrPort, error) {
	servers, _, err := c.get(u, transport)
	return servers, err
}

// Await is Servers, but waits instead of returning ErrResolving.
func (c *Cache) Await(ctx context.Context, u sipmsg.URI, transport sipmsg.Transport) ([]netip.AddrPort, error) {
	for {
		servers, pending, err := c.get(u, transport)
		if !errors.Is(err, ErrResolving) {
			return servers, err
		}
		select {
		case <-pending:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *Cache) get(u sipmsg.URI, transport sipmsg.Transport) ([]netip.AddrPort, <-chan struct{}, error) {
	if addr, literal := u.HostPort(); literal {
		return []netip.AddrPort{netip.AddrPortFrom(addr.Addr().Unmap(), portOf(u, transport))}, nil, nil
	}
	if u.Host == "" || len(u.Host) > maxNameLength {
		return nil, nil, errors.New("the URI has no valid host")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now, key := time.Now(), cacheKey{u.Host, u.Port, transport}
	e := c.names[key]
	if e == nil {
		if len(c.names) >= maxNames {
			maps.DeleteFunc(c.names, func(_ cacheKey, e *entry) bool { return e.pending == nil && now.Sub(e.expires) > refreshAfter })
		}
		if len(c.names) >= maxNames {
			return nil, nil, errors.New("too many names are being resolved")
		}
		if c.names == nil {
			c.names = make(map[cacheKey]*entry)
		}
		key.host, e = strings.Clone(key.host), new(entry)
		c.names[key] = e
	}
	if e.pending == nil && now.After(e.expires) {
		if e.pending = make(chan struct{}); len(e.last.Targets) == 0 {
			e.err = ErrResolving
		}
		go c.refresh(e, Query{URI: sipmsg.URI{Host: strings.Clone(u.Host), Port: u.Port}, Transport: transport, Last: e.last, OrHost: true})
	}
	return e.last.Servers(), e.pending, e.err
}

func (c *Cache) refresh(e *entry, q Query) {
	r, err := Lookup(context.Background(), cmp.Or[DNS](c.DNS, new(System)), q)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(e.pending)
	e.pending, e.expires = nil, time.Now().Add(refreshAfter)
	if err != nil || r.Failure != nil {
		e.expires = time.Now().Add(retryAfter)
	}
	if err == nil || len(e.last.Targets) == 0 {
		e.last, e.err = r, err
	}
}

// Report records whether a server was available for a request (RFC 3263 §4.3).
func (c *Cache) Report(server netip.AddrPort, available bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if available {
		delete(c.failed, server)
		return
	}
	if c.failed == nil || len(c.failed) >= maxNames {
		c.failed = make(map[netip.AddrPort]time.Time)
	}
	c.failed[server] = time.Now()
}

// Order puts the servers that have failed last. After a minute, a request outside a dialog
// finds out whether such a server is back.
func (c *Cache) Order(servers []netip.AddrPort, inDialog bool) []netip.AddrPort {
	if len(servers) < 2 {
		return servers
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	failure := func(server netip.AddrPort) time.Time {
		if at := c.failed[server]; inDialog || now.Sub(at) < avoidFor {
			return at
		}
		return time.Time{}
	}
	return slices.SortedStableFunc(slices.Values(servers), func(a, b netip.AddrPort) int { return failure(a).Compare(failure(b)) })
}
