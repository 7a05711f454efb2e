package scscf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
)

// maxEndpointText bounds each text of an endpoint, in bytes.
const maxEndpointText = 2 << 10

// endpoint is what the S-CSCF needs to send a request to one party of a session
// (TS 24.229 §5.4.5.1.2). It is zero in a set that an earlier version has stored.
type endpoint struct {
	Tag    string `cbor:"1,keyasint,omitempty"`
	Target string `cbor:"2,keyasint,omitempty"`
	Route  string `cbor:"3,keyasint,omitempty"` // from here
}

// whole copies a text, or drops one that is too long or that a record cannot hold.
func whole(s string) string {
	if len(s) > maxEndpointText || strings.ToValidUTF8(s, "") != s {
		return ""
	}
	return strings.Clone(s)
}

// endpointOf describes the sender of an INVITE or its 2xx. A phone may add entries to the far
// end of routes, so what does not fit is dropped there.
func endpointOf(m *sipmsg.Message, tag string, routes []string) endpoint {
	size := 0
	for i, route := range routes {
		if size += len(route) + 1; size > maxEndpointText || strings.ToValidUTF8(route, "") != route {
			routes = routes[:i]
			break
		}
	}
	p := endpoint{Tag: whole(tag), Route: whole(strings.Join(routes, ","))}
	p.refreshTarget(m)
	return p
}

// refreshTarget takes the Contact of a message, and reports whether that is another one.
func (p *endpoint) refreshTarget(m *sipmsg.Message) bool {
	contact, _ := m.Value(sipmsg.Contact)
	a, err := sipmsg.ParseNameAddr(contact)
	uri, _, _ := strings.Cut(a.URI, "?")
	if err != nil || uri == p.Target || p.Tag == "" {
		return false
	}
	if _, err := sipmsg.ParseURI(uri); err != nil {
		return false
	}
	p.Target = whole(uri)
	return true
}

func appendRecorded(routes []string, m *sipmsg.Message) []string {
	for route := range m.Elements(sipmsg.RecordRoute) {
		routes = append(routes, route)
	}
	return routes
}

// storeCaller takes the INVITE that begins a session, before our Record-Route is added.
func (e *dialogSet) storeCaller(m *sipmsg.Message) {
	routes := appendRecorded(make([]string, 0, 8), m)
	e.Caller, e.Upstream = endpointOf(m, m.FromTag(), routes), len(routes)
	if m.CallID() != e.CallID {
		e.FullCallID = whole(m.CallID())
	}
}

// storeCallee takes the 2xx that confirms a dialog.
func (l *dialogs) storeCallee(e *dialogSet, d *dialog, m *sipmsg.Message) {
	routes := appendRecorded(make([]string, 0, 8), m)
	slices.Reverse(routes)
	routes = routes[min(len(routes), max(0, e.Upstream+1)):]
	if e.Halves.Orig != "" && e.Halves.Term != "" && len(routes) > 0 && strings.Contains(routes[0], l.c.dialog) {
		routes = routes[1:] // of the other half
	}
	d.Callee = endpointOf(m, m.ToTag(), routes)
}

func (e *dialogSet) endpoint(d *dialog, callee bool) *endpoint {
	if callee {
		return &d.Callee
	}
	return &e.Caller
}

// track takes a request inside a dialog, and reports whether the set has changed.
func (e *dialogSet) track(d *dialog, m *sipmsg.Message, fromCallee bool) bool {
	number, method := m.CSeq()
	last := &d.CallerCSeq
	if fromCallee {
		last = &d.CalleeCSeq
	}
	if e.Halves.empty() || method == "ACK" || number <= *last {
		return false
	}
	if *last = number; method == "INVITE" || method == "UPDATE" {
		e.endpoint(d, fromCallee).refreshTarget(m)
	}
	return true
}

// ofCaller reports whether the caller of the set k has sent m, or the request that m answers.
func ofCaller(k hash, m *sipmsg.Message) bool {
	return hashOf(m.CallID(), m.FromTag()).call() == k.call()
}

func (e *dialogSet) callID() string { return cmp.Or(e.FullCallID, e.CallID) }

// addressable reports whether the set k has the whole identifier of a dialog.
func (e *dialogSet) addressable(k hash, d *dialog) bool {
	return d.Callee.Tag != "" && hashOf(e.callID(), e.Caller.Tag).call() == k.call()
}

// request makes a BYE or a probe to one party in the name of the other.
func (e *dialogSet) request(d *dialog, method string, toCallee bool) *sipmsg.Message {
	from, to, number, last := e.To, e.From, uint32(0), d.CalleeCSeq
	if toCallee {
		from, to, number, last = e.From, e.To, e.Invite, max(e.Invite, d.CallerCSeq)
	}
	if method == "BYE" {
		number = release.ByeCSeq(last)
	}
	receiver := e.endpoint(d, toCallee)
	m := sipmsg.NewRequest(method, cmp.Or(receiver.Target, "sip:unknown.invalid"))
	if receiver.Route != "" {
		m.Add(sipmsg.Route, receiver.Route)
	}
	m.Add(sipmsg.From, "<"+from+">;tag="+e.endpoint(d, !toCallee).Tag)
	m.Add(sipmsg.To, "<"+to+">;tag="+receiver.Tag)
	m.Add(sipmsg.CallID, e.callID())
	m.Add(sipmsg.CSeq, fmt.Sprint(number, " ", method))
	m.SetBody("", nil)
	return m
}

// lastSCSCF reports whether no other dialog set lies on the route of a request.
func (c *CSCF) lastSCSCF(m *sipmsg.Message) bool {
	return !slices.ContainsFunc(c.routeEntries(m, sipmsg.Route), func(e routeEntry) bool {
		return !e.edge && e.token.Mode == token.Dialog && e.token.Binding != transitLeg
	})
}
