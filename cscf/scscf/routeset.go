package scscf

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A phone's request inside a dialog must follow the dialog's route set (TS 24.229 §5.2.6.3.5).
// Otherwise a phone could bypass an application server, or reach any trusted peer. The S-CSCF
// checks that in place of the P-CSCF, which stores no dialogs.

// maxRemoteTargets is how many hosts of peers' Contacts a dialog set remembers.
const maxRemoteTargets = maxTags

// routeSet is the path from a phone's S-CSCF to the other end of a dialog. The zero value is
// any path that stays in the cluster.
type routeSet struct {
	Hash   uint64 `cbor:"1,keyasint,omitempty"`
	ToPeer bool   `cbor:"2,keyasint,omitempty"` // the Request-URI names the last hop
}

// routeEntry is an entry of Route or Record-Route.
type routeEntry struct {
	uri   sipmsg.URI
	token token.Token // zero outside the cluster
	edge  bool        // of a P-CSCF, the media server or a ring's gateway, which deliver to one user agent only
}

func (e routeEntry) ours() bool { return e.token.Mode != 0 }

func (c *CSCF) hasPeers() bool { return len(c.core.State().TrustedPeers()) > 0 }

func (c *CSCF) routeEntries(m *sipmsg.Message, h sipmsg.Header) []routeEntry {
	entries := make([]routeEntry, 0, 4)
	for element := range m.Elements(h) {
		a, _ := sipmsg.ParseNameAddr(element)
		u, _ := sipmsg.ParseURI(a.URI)
		t, _ := c.cfg.Sealer.Open(u.User)
		g, _ := c.core.State().Group(t.Group)
		entries = append(entries, routeEntry{u, t, t.Mode == token.Binding || g.Kind == state.Voicemail || g.Kind == state.PN})
	}
	return entries
}

// routeSetOf takes entries in the order in which a request passes them. It ignores URI
// parameters, which phones reorder.
func routeSetOf(entries []routeEntry) routeSet {
	end := slices.IndexFunc(entries, func(e routeEntry) bool { return e.edge })
	if end >= 0 {
		if entries = entries[:end+1]; !slices.ContainsFunc(entries, func(e routeEntry) bool { return !e.ours() }) {
			return routeSet{}
		}
	}
	var hops strings.Builder
	for _, e := range entries {
		if e.ours() {
			hops.WriteString(e.uri.User + ",")
		} else {
			hops.WriteString(strings.ToLower(e.uri.Host) + ":" + strconv.Itoa(e.uri.Port) + ",")
		}
	}
	return routeSet{Hash: hashOf("", hops.String()).short(), ToPeer: end < 0}
}

// callersRouteSet reads the Record-Route of a response. It is false if the caller is not
// behind a P-CSCF of the cluster, or the callee has not copied the header.
func callersRouteSet(recorded []routeEntry) (routeSet, bool) {
	inCore := false
	for i, e := range recorded {
		if e.edge && inCore { // the caller's P-CSCF, after the caller's S-CSCF
			ahead := slices.Clone(recorded[:i-1])
			slices.Reverse(ahead)
			return routeSetOf(ahead), true
		}
		inCore = inCore || e.ours() && !e.edge
	}
	return routeSet{}, false
}

func hostHash(uri string) uint64 {
	u, _ := sipmsg.ParseURI(uri)
	return hashOf("", strings.ToLower(u.Host)).short()
}

// addRemoteTarget notes the Contact of a message from the far end of a route set, and reports
// whether the set has changed. Earlier Contacts stay valid, because a target refresh can fail.
func (e *dialogSet) addRemoteTarget(route routeSet, m *sipmsg.Message) bool {
	if !route.ToPeer {
		return false
	}
	contact, _ := m.Value(sipmsg.Contact)
	a, err := sipmsg.ParseNameAddr(contact)
	host := hostHash(a.URI)
	if err != nil || slices.Contains(e.RemoteTargets, host) {
		return false
	}
	e.RemoteTargets = append(e.RemoteTargets[max(0, len(e.RemoteTargets)+1-maxRemoteTargets):], host)
	return true
}

// routeOf is the route set of the callee's or the caller's requests.
func (e *dialogSet) routeOf(d *dialog, callee bool) routeSet {
	if callee {
		return e.Route
	}
	return d.Route
}

// storeCalleesRoute takes the request that begins a set, before our Record-Route is added.
func (l *dialogs) storeCalleesRoute(e *dialogSet, m *sipmsg.Message) {
	if l.c.hasPeers() {
		e.Route = routeSetOf(l.c.routeEntries(m, sipmsg.RecordRoute))
		e.addRemoteTarget(e.Route, m)
	}
}

// storeCallersRoute takes a response that forms a dialog, and reports whether the set has changed.
func (l *dialogs) storeCallersRoute(e *dialogSet, d *dialog, m *sipmsg.Message) bool {
	if e.Owner == "" || d.Confirmed || !l.c.hasPeers() {
		return false
	}
	route, ok := callersRouteSet(l.c.routeEntries(m, sipmsg.RecordRoute))
	if !ok {
		return false
	}
	was := d.Route
	d.Route = route
	return e.addRemoteTarget(route, m) || route != was
}

// refreshRemoteTarget takes the response to a phone's request inside a dialog (RFC 3261
// §12.2.1.2). The dialog is found by the request, because the responder can change the tags.
func (l *dialogs) refreshRemoteTarget(request, m *sipmsg.Message, now time.Time) {
	refresh := request.Method() == "INVITE" || request.Method() == "UPDATE"
	if m.Status()/100 != 2 || !refresh && !l.c.hasPeers() {
		return
	}
	own, _ := l.c.token(request)
	l.mu.Lock()
	defer l.mu.Unlock()
	if k, e, tag, callee := l.of(request, own.Binding, now); e != nil {
		d := e.find(tag)
		if d != nil && refresh {
			d.heardFrom(!callee, now)
		}
		moved := d != nil && refresh && e.endpoint(d, !callee).refreshTarget(m)
		if d != nil && e.addRemoteTarget(e.routeOf(d, callee), m) || moved {
			l.settle(k, e, now, keeping{})
		}
	}
}

// followsRoute checks a phone's request, whose Route no longer has our entry.
func (l *dialogs) followsRoute(e *dialogSet, route routeSet, m *sipmsg.Message) bool {
	return !l.c.hasPeers() || routeSetOf(l.c.routeEntries(m, sipmsg.Route)) == route &&
		(!route.ToPeer || slices.Contains(e.RemoteTargets, hostHash(m.RequestURI())))
}

// checkRecordRoute removes the Record-Route of a phone's response if the phone has added or
// removed a peer (TS 24.229 §5.2.6.4.4), because the caller's route set is read from that header.
func (l *dialogs) checkRecordRoute(m *sipmsg.Message, from transaction.Peer) {
	if g, _ := l.c.core.State().Group(from.Group); g.Kind != state.PCSCF || !l.c.hasPeers() || trunkOf(m) != "" {
		return
	}
	entries := l.c.routeEntries(m, sipmsg.RecordRoute)
	entries = entries[max(0, slices.IndexFunc(entries, routeEntry.ours)):] // a proxy may be in front of the phone
	if len(entries) < 2 || !entries[0].edge || entries[1].token.Group != l.c.cfg.Group ||
		routeSetOf(entries[2:]) != l.calleesRoute(setKey(m.CallID(), m.FromTag(), entries[1].token.Binding)) {
		m.Remove(sipmsg.RecordRoute)
	}
}

func (l *dialogs) calleesRoute(k hash) routeSet {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.sets[k]; e != nil {
		return e.Route
	}
	return routeSet{}
}
