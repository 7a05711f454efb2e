package ibcf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/sipmsg"
)

const (
	addressLifetime = time.Hour // as a source of calls, since DNS last named it
	proposeTimeout  = 5 * time.Second
	lookupSuffix    = "/lookup" // after transportPrefix and a trunk's name: its lookup
	plainPort       = 5060
)

// destination is where a trunk's calls go. Transport and servers change together.
type destination struct {
	uri       string // that was resolved
	transport sipmsg.Transport
	servers   []netip.AddrPort
}

// lookup is the last result for a trunk. It is stored, for a successor whose DNS fails.
type lookup struct {
	URI    string        `cbor:"1,keyasint"`
	Result locate.Result `cbor:"2,keyasint"`
}

// resolution is what a monitor keeps between lookups.
type resolution struct {
	last    lookup
	seen    map[netip.AddrPort]time.Time
	failing bool
	stored  atomic.Value // string: the lookup that the store has confirmed
}

func nextHopOf(t *state.Trunk) string { return cmp.Or(t.Proxy, t.Server) }

func nextHopURI(t *state.Trunk) sipmsg.URI {
	u, _ := sipmsg.ParseURI(nextHopOf(t))
	return u
}

// expectsTLS reports whether a trunk has settings that are meant for TLS.
func expectsTLS(t *state.Trunk) bool { return t.SRTP || t.CA != "" || t.ClientCert != "" }

// agrees reports whether a result has the port of the best address in the cluster state, if
// there is one. Otherwise that address may be for another transport.
func agrees(r locate.Result, known []netip.AddrPort) bool {
	return len(known) == 0 || slices.ContainsFunc(r.Targets, func(t locate.Target) bool { return t.Port == known[0].Port() })
}

// storedLookup reads what a predecessor has stored. Older releases store only the transport.
func storedLookup(t *state.Trunk, known []netip.AddrPort, records map[string]string) (l lookup) {
	transport, _ := sipmsg.ParseTransport(records[t.Name])
	err := decoder.Unmarshal([]byte(records[t.Name+lookupSuffix]), &l)
	switch {
	case len(known) == 0:
		return lookup{}
	case err != nil || l.Result.Transport != transport:
		return lookup{nextHopOf(t), locate.Result{Transport: transport}}
	case l.URI != nextHopOf(t) || !agrees(l.Result, known): // the store is behind
		return lookup{}
	}
	return l
}

// presumed is a trunk's destination until a lookup succeeds. In doubt the transport is TLS.
func presumed(t *state.Trunk, known []netip.AddrPort, last locate.Result) destination {
	transport := sipmsg.TLS
	if !expectsTLS(t) && (len(known) == 0 || known[0].Port() == plainPort) {
		transport = sipmsg.UDP
	}
	servers := slices.DeleteFunc(last.Servers(), func(a netip.AddrPort) bool { return !slices.Contains(known, a) })
	if len(servers) == 0 {
		servers = known
	}
	return destination{nextHopOf(t), cmp.Or(locate.Transport(nextHopURI(t)), last.Transport, transport), servers}
}

// resolve looks the trunk up, and returns its destination: after an error, the last one.
func (m *monitor) resolve(ctx context.Context, t *state.Trunk) (destination, trunkstatus.Check, error) {
	began, d := time.Now(), m.status(t).destination
	m.setDestination(d)
	r, err := m.lookUp(ctx, t)
	if err == nil {
		d, err = m.adopt(ctx, t, d, r)
	}
	if failure := cmp.Or(err, r.Failure); ctx.Err() == nil && m.dns.failing != (failure != nil) {
		if m.dns.failing = failure != nil; m.dns.failing {
			m.env.Log.Warn("DNS lookup of a trunk fails", "trunk", t.Name, "err", failure)
		} else {
			m.env.Log.Info("DNS lookup of a trunk works again", "trunk", t.Name)
		}
	}
	check := result(trunkstatus.DNS, began, fmt.Sprint(d.transport, " ", strings.Trim(fmt.Sprint(d.servers), "[]")), err)
	if err == nil && r.Failure != nil {
		check.OK, check.Detail = !r.Stale, fmt.Sprintf("%v; using %s", r.Failure, check.Detail)
	}
	return d, check, err
}

func (m *monitor) setDestination(d destination) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.destination = d
}

func (m *monitor) lookUp(ctx context.Context, t *state.Trunk) (locate.Result, error) {
	st, q := m.env.State(), locate.Query{URI: nextHopURI(t)}
	if q.Seed = st.ClusterID(); m.dns.last.URI == nextHopOf(t) {
		q.Last = m.dns.last.Result
	}
	r, err := locate.Lookup(ctx, m.cfg.DNS, q)
	if r.Guessed && (expectsTLS(t) || !agrees(r, st.TrunkAddresses(t.Name))) {
		err = fmt.Errorf("%w, so it is not known whether the trunk uses TLS; repair DNS, or set --transport", r.Failure)
	}
	// A resolver that filters queries says that there are no records.
	if err == nil && expectsTLS(t) && q.Last.Transport == sipmsg.TLS && r.Transport != sipmsg.TLS && locate.Transport(q.URI) == 0 {
		err = fmt.Errorf("DNS selects %s, but the trunk stays on TLS; repair DNS, or set --transport", r.Transport)
	}
	return r, cmp.Or(ctx.Err(), err)
}

// adopt makes a result the trunk's destination, once the fronts know its addresses.
func (m *monitor) adopt(ctx context.Context, t *state.Trunk, old destination, r locate.Result) (destination, error) {
	servers := slices.DeleteFunc(r.Servers(), func(a netip.AddrPort) bool { return m.env.ServiceAddr(a.Addr()).Addr().Is4() != a.Addr().Is4() })
	if len(servers) == 0 {
		return old, cmp.Or(r.Failure, errors.New("the cluster has no service address of the server's IP version"))
	}
	d := destination{old.uri, r.Transport, servers[:min(len(servers), state.MaxTrunkAddresses/2)]}
	if was := m.dns.last.Result.Transport; was != 0 && was != d.transport {
		m.env.Log.Warn("trunk changes its transport", "trunk", t.Name, "from", was.String(), "to", d.transport.String())
	}
	m.dns.last = lookup{d.uri, r}
	m.storeLookup(t.Name)
	known := m.env.State().TrunkAddresses(t.Name)
	inCall := func(a netip.AddrPort) bool { return m.calls.uses(t.Name, a.Addr()) }
	if sources := m.dns.sources(d.servers, known, inCall, time.Now()); !slices.Equal(sources, known) {
		if err := m.publish(ctx, t.Name, sources); err != nil {
			return old, fmt.Errorf("store the trunk's addresses: %w", err)
		}
	}
	m.setDestination(d)
	return d, nil
}

// sources are the addresses that a trunk's requests may come from: its servers, former ones with
// calls, and those that DNS has named lately.
func (r *resolution) sources(servers, known []netip.AddrPort, inCall func(netip.AddrPort) bool, now time.Time) []netip.AddrPort {
	if r.seen == nil {
		r.seen = make(map[netip.AddrPort]time.Time)
	}
	var busy, recent []netip.AddrPort
	for _, a := range known {
		if r.seen[a].IsZero() { // by a predecessor
			r.seen[a] = now
		}
		switch {
		case slices.Contains(servers, a):
		case inCall(a):
			busy = append(busy, a)
		case now.Sub(r.seen[a]) < addressLifetime:
			recent = append(recent, a)
		}
	}
	for _, a := range servers {
		r.seen[a] = now
	}
	all := slices.Concat(servers, busy, recent)
	maps.DeleteFunc(r.seen, func(a netip.AddrPort, _ time.Time) bool { return !slices.Contains(all, a) })
	return all[:min(len(all), state.MaxTrunkAddresses)]
}

func (m *monitor) publish(ctx context.Context, trunk string, addrs []netip.AddrPort) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	done := make(chan error, 1)
	m.env.Propose(state.SetTrunkAddresses(trunk, addrs), func(_ state.Result, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// storeLookup writes a changed lookup. After a failure the next check writes it again.
func (m *monitor) storeLookup(trunk string) {
	value, _ := cbor.Marshal(m.dns.last) // no field can fail
	text := string(value)
	if m.dns.stored.Load() == text {
		return
	}
	m.env.Store.Put(m.env.Group.ID, transportPrefix+trunk, []byte(m.dns.last.Result.Transport.String()), time.Time{}, nil)
	m.env.Store.Put(m.env.Group.ID, transportPrefix+trunk+lookupSuffix, value, time.Time{}, func(err error) {
		if err == nil {
			m.dns.stored.Store(text)
		}
	})
}
