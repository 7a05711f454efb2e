package home

import (
	"net/url"
	"strings"

	"bellwether/cscf/sipmsg"
)

// Some phones follow a REFER with their address in the old call as From, which after a diversion
// is not their own. The edge writes the phone's own in its place. A dialog's From is checked too,
// so the edge's Record-Route tells it to do the same for the phone's later requests. That needs no
// signature: the phone could as well write any From itself, and all checks follow.

// FromParam begins that note in a URI.
const FromParam = ";from="

// CorrectFrom puts another URI into From, and keeps the tag.
func CorrectFrom(m *sipmsg.Message, uri string) {
	from, _ := m.From()
	m.Set(sipmsg.From, sipmsg.NameAddr{URI: uri, Params: from.Params}.String())
}

// RecordFrom notes the corrected From of an INVITE in its top Record-Route.
func RecordFrom(invite *sipmsg.Message) {
	from, _ := invite.From()
	for entry := range invite.Elements(sipmsg.RecordRoute) {
		invite.ReplaceTop(sipmsg.RecordRoute, strings.TrimSuffix(entry, ">")+FromParam+url.QueryEscape(from.URI)+">")
		return
	}
}

// CorrectFromByRoute is CorrectFrom for a phone's request whose top Route has the note of RecordFrom.
func CorrectFromByRoute(m *sipmsg.Message) {
	route, _ := m.Value(sipmsg.Route)
	route, _, _ = strings.Cut(route, ">")
	_, escaped, noted := strings.Cut(route, FromParam)
	if !noted {
		return
	}
	escaped, _, _ = strings.Cut(escaped, ";")
	uri, _ := url.QueryUnescape(escaped) // else it is empty
	unsafe := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`<>"`, c) }
	if _, err := sipmsg.ParseURI(uri); err == nil && !strings.ContainsFunc(uri, unsafe) {
		CorrectFrom(m, uri)
	}
}
