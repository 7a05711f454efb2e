// Package dialog builds the requests of a SIP user agent client (RFC 3261 §8.1,
// §12): the first request, those inside the dialog, ACK, CANCEL, and the answer to
// a digest challenge.
//
// It sends nothing and has no timers; package ua does. A Dialog is a plain value,
// so that a dialog can be stored and continued by another node.
//
// Whatever a string holds, it cannot add a header to a request. A URI that does not
// parse gives a request that the transport refuses.
package dialog

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// Account is the identity and address of a user agent.
type Account struct {
	User     string
	Domain   string // host of the address-of-record
	AuthUser string // digest user name; "": User
	Password string // "": challenges are not answered
	Addr     netip.AddrPort
	// Transport is that of the outbound proxy; 0 if there is none.
	Transport sipmsg.Transport
	// Pinned sends the requests inside a dialog like first ones, over Transport and to
	// the outbound proxy, whatever the route set says.
	Pinned bool
}

func (a Account) nextHop(d *Dialog) sipmsg.Transport {
	if a.Pinned {
		return a.Transport
	}
	return d.NextHop()
}

// AOR returns the account's address-of-record.
func (a Account) AOR() string { return "sip:" + a.user() + "@" + a.Domain }

func (a Account) user() string { return strings.ReplaceAll(url.PathEscape(a.User), ":", "%3A") }

// Contact returns the value of a Contact header for a transport.
func (a Account) Contact(t sipmsg.Transport) string {
	if t == sipmsg.UDP {
		return fmt.Sprintf("<sip:%s@%s>", a.user(), a.Addr)
	}
	return fmt.Sprintf("<sip:%s@%s;transport=%s>", a.user(), a.Addr, strings.ToLower(t.String()))
}

// Dialog is the state of RFC 3261 §12.1.2, or before Confirm what the first request
// needs. Its CBOR keys are stored.
type Dialog struct {
	CallID     string           `cbor:"1,keyasint"`
	From       string           `cbor:"2,keyasint"` // name-addr, with or without the local tag
	To         string           `cbor:"3,keyasint"` // URI, or name-addr without a tag
	LocalTag   string           `cbor:"4,keyasint"`
	RemoteTag  string           `cbor:"5,keyasint"`
	Target     string           `cbor:"6,keyasint"`
	Routes     []string         `cbor:"7,keyasint"`
	Transport  sipmsg.Transport `cbor:"8,keyasint"` // of the first request
	CSeq       uint32           `cbor:"9,keyasint"`
	RemoteCSeq uint32           `cbor:"10,keyasint"`
}

// New returns the state for a first request to a URI. display is any text.
func (a Account) New(callID, display, uri string) Dialog {
	tag := strings.ToLower(rand.Text()[:12])
	from := sipmsg.NameAddr{Display: Text(display, 64), URI: a.AOR(), Params: sipmsg.Params(";tag=" + tag)}
	d := Dialog{CallID: callID, From: from.String(), To: escapeHash(uri), LocalTag: tag}
	a.Retarget(&d, uri)
	return d
}

// Retarget sends the next first request elsewhere, as after a redirection.
func (a Account) Retarget(d *Dialog, uri string) {
	d.Target, d.Transport = escapeHash(uri), cmp.Or(a.Transport, TransportOf(uri), sipmsg.UDP)
}

// escapeHash escapes the one character that sipmsg takes in a SIP URI and RFC 3261 §25.1 does not.
func escapeHash(uri string) string {
	if !strings.Contains(uri, "@") {
		return uri
	}
	return strings.ReplaceAll(uri, "#", "%23")
}

// RemoteURI returns the URI of To.
func (d *Dialog) RemoteURI() string {
	if to, err := sipmsg.ParseNameAddr(d.To); err == nil && strings.HasSuffix(d.To, ">") {
		return to.URI
	}
	return d.To
}

// Text makes any text fit for a header: one line of at most limit characters,
// without control or format characters.
func Text(s string, limit int) string { return oneLine(s, limit, false) }

// Name is Text for a person's name, which keeps the joiners that Persian and the Indic scripts need.
func Name(s string, limit int) string { return oneLine(s, limit, true) }

func oneLine(s string, limit int, joiners bool) string {
	runes := []rune(strings.Join(strings.FieldsFunc(s, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.In(r, unicode.Cc, unicode.Cf) && (!joiners || !unicode.Is(unicode.Join_Control, r))
	}), " "))
	return strings.TrimSpace(string(runes[:min(len(runes), limit)]))
}

// TransportOf returns the transport that a URI demands, 0 if it demands none.
func TransportOf(uri string) sipmsg.Transport {
	if sipmsg.IsSIPS(uri) {
		return sipmsg.TLS
	}
	u, _ := sipmsg.ParseURI(uri)
	name, _ := u.Params.Value("transport")
	t, _ := sipmsg.ParseTransport(name)
	return t
}

// NextHop returns the transport to the next hop of the dialog's requests.
func (d *Dialog) NextHop() sipmsg.Transport {
	if d.RemoteTag == "" {
		return d.Transport
	}
	uri := d.Target
	if len(d.Routes) > 0 {
		route, _ := sipmsg.ParseNameAddr(d.Routes[0])
		uri = route.URI
	}
	return cmp.Or(TransportOf(uri), d.Transport)
}

// Request returns the next request of a dialog.
func (a Account) Request(d *Dialog, method string) *sipmsg.Message {
	d.CSeq++
	return a.request(d, method, d.CSeq)
}

// ACK returns the ACK of a 2xx to the INVITE with that CSeq.
func (a Account) ACK(d *Dialog, cseq uint32) *sipmsg.Message { return a.request(d, "ACK", cseq) }

func (a Account) request(d *Dialog, method string, cseq uint32) *sipmsg.Message {
	m := d.NewRequest(method, cseq, a.ContactIn(d))
	m.Push(sipmsg.MaxForwards, "70")
	m.Push(sipmsg.ViaHeader, a.via(d))
	if hasContact(method) {
		m.Add(sipmsg.UserAgent, "Bellwether")
	}
	return m
}

// ContactIn returns the value of the Contact header in a dialog.
func (a Account) ContactIn(d *Dialog) string { return a.Contact(a.nextHop(d)) }

func hasContact(method string) bool {
	return slices.Contains([]string{"INVITE", "NOTIFY", "REFER", "REGISTER", "SUBSCRIBE", "UPDATE"}, method)
}

// NewRequest returns a request without Via and Max-Forwards (RFC 3261 §12.2.1.1). It has the
// Contact if its method needs one.
func (d *Dialog) NewRequest(method string, cseq uint32, contact string) *sipmsg.Message {
	m, to := sipmsg.NewRequest(method, d.Target), d.To
	for _, route := range d.Routes {
		m.Add(sipmsg.Route, route)
	}
	if !strings.HasSuffix(to, ">") {
		to = sipmsg.NameAddr{URI: to}.String()
	}
	m.Add(sipmsg.From, withTag(d.From, d.LocalTag))
	m.Add(sipmsg.To, withTag(to, d.RemoteTag))
	m.Add(sipmsg.CallID, d.CallID)
	m.Add(sipmsg.CSeq, fmt.Sprint(cseq, " ", method))
	if hasContact(method) {
		m.Add(sipmsg.Contact, contact)
	}
	return m
}

// withTag adds a tag to a name-addr that has no parameters.
func withTag(address, tag string) string {
	if tag == "" || !strings.HasSuffix(address, ">") {
		return address
	}
	return address + ";tag=" + tag
}

// Response returns a response with the local tag. One that forms the dialog or refreshes its
// target has the Contact and the request's Record-Route (RFC 3261 §12.1.1).
func (d *Dialog) Response(request *sipmsg.Message, status int, reason, contact string) *sipmsg.Message {
	m := request.Response(status, reason, d.LocalTag)
	if _, method := request.CSeq(); status < 300 && hasContact(method) {
		m.Add(sipmsg.Contact, contact)
		for route := range request.Values(sipmsg.RecordRoute) {
			m.Add(sipmsg.RecordRoute, route)
		}
	}
	return m
}

// RecordedRoutes copies Record-Route, so that a dialog does not hold on to the message.
func RecordedRoutes(m *sipmsg.Message) (routes []string) {
	for route := range m.Elements(sipmsg.RecordRoute) {
		routes = append(routes, strings.Clone(route))
	}
	return routes
}

func (a Account) via(d *Dialog) string {
	return fmt.Sprintf("SIP/2.0/%s %s;branch=z9hG4bK%s;rport", a.nextHop(d), a.Addr, rand.Text())
}

// Cancel returns the CANCEL of an INVITE (RFC 3261 §9.1).
func Cancel(invite *sipmsg.Message) *sipmsg.Message {
	m := sipmsg.NewRequest("CANCEL", invite.RequestURI())
	for _, h := range []sipmsg.Header{sipmsg.ViaHeader, sipmsg.Route, sipmsg.MaxForwards, sipmsg.From, sipmsg.To, sipmsg.CallID} {
		for value := range invite.Values(h) {
			m.Add(h, value)
		}
	}
	cseq, _ := invite.CSeq()
	m.Add(sipmsg.CSeq, fmt.Sprint(cseq, " CANCEL"))
	return m
}

// Dismiss returns the ACK and the BYE for a 2xx to a first INVITE whose dialog is not
// wanted; nothing for any other response or request.
func (a Account) Dismiss(invite, response *sipmsg.Message) []*sipmsg.Message {
	if invite.Method() != "INVITE" || invite.ToTag() != "" || response.Status()/100 != 2 {
		return nil
	}
	to, _ := invite.To()
	d := Dialog{CallID: invite.CallID(), To: to.URI}
	d.From, _ = invite.Value(sipmsg.From)
	d.CSeq, _ = invite.CSeq()
	a.Retarget(&d, invite.RequestURI())
	d = d.Confirm(response)
	ack := a.ACK(&d, d.CSeq)
	digest.AnswersOf(invite).AddTo(ack)
	return []*sipmsg.Message{ack, a.Request(&d, "BYE")}
}

// Confirm returns the dialog that a 2xx to the first request creates.
func (d Dialog) Confirm(response *sipmsg.Message) Dialog {
	d.RemoteTag = strings.Clone(response.ToTag())
	d.Routes = slices.DeleteFunc(RecordedRoutes(response), func(element string) bool {
		route, _ := sipmsg.ParseNameAddr(element)
		u, err := sipmsg.ParseURI(route.URI)
		return err != nil || u.Host == ""
	})
	slices.Reverse(d.Routes)
	d.Refresh(response)
	return d
}

// Accept returns the dialog that a 2xx to a received first request creates (RFC 3261 §12.1.1).
func Accept(request *sipmsg.Message) Dialog {
	from, _ := request.From()
	to, _ := request.To()
	tag := strings.ToLower(rand.Text()[:16])
	d := Dialog{
		CallID: request.CallID(), From: sipmsg.NameAddr{URI: to.URI, Params: sipmsg.Params(";tag=" + tag)}.String(),
		To: from.URI, LocalTag: tag, RemoteTag: from.Tag(), Target: Contact(request),
		Routes: RecordedRoutes(request), Transport: sipmsg.UDP,
	}
	d.RemoteCSeq, _ = request.CSeq()
	return d
}

// Refresh takes the remote target from a target refresh request or its 2xx.
func (d *Dialog) Refresh(m *sipmsg.Message) {
	if uri := Contact(m); uri != "" {
		d.Target = uri
	}
}

// Contact returns the first SIP URI among the Contacts of a message, without its
// headers; "" if there is none.
func Contact(m *sipmsg.Message) string {
	for element := range m.Elements(sipmsg.Contact) {
		contact, _ := sipmsg.ParseNameAddr(element)
		if u, err := sipmsg.ParseURI(contact.URI); err == nil && u.Host != "" {
			u.Headers = ""
			return u.String()
		}
	}
	return ""
}

// Matches reports whether a received request belongs to the dialog.
func (d *Dialog) Matches(request *sipmsg.Message) bool {
	return request.CallID() == d.CallID && request.ToTag() == d.LocalTag && request.FromTag() == d.RemoteTag
}

// InOrder records the CSeq of a received request, and reports false if the request
// is older than the last one (RFC 3261 §12.2.2).
func (d *Dialog) InOrder(request *sipmsg.Message) bool {
	cseq, _ := request.CSeq()
	if cseq < d.RemoteCSeq {
		return false
	}
	d.RemoteCSeq = cseq
	return true
}

// Request is a received request.
type Request struct {
	*sipmsg.Message
	Source netip.Addr
	// Respond sends a response that Message.Response made, and does not block. A 2xx
	// to an INVITE is retransmitted by calling Respond again.
	Respond func(*sipmsg.Message)
}

// Reply responds with a status and nothing else. An ACK gets no response.
func (r Request) Reply(status int) {
	if r.Method() != "ACK" {
		r.Respond(r.Response(status, "", ""))
	}
}

// Response is a received response, or the 408 or 503 that stands for a timeout or a
// transport error (RFC 3261 §8.1.3.1).
type Response struct {
	*sipmsg.Message
	Source netip.Addr // zero if the response was not received
}
