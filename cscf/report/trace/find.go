package trace

import (
	"bytes"
	"slices"

	"bellwether/cscf/sipmsg"
)

// Query says which messages are wanted: those of a call or, where CallID is empty,
// those that name a user.
type Query struct {
	CallID string `cbor:"1,keyasint,omitempty"` // whole Call-ID
	// Users are the identities of the user, as sipmsg.URI.AOR gives them. A message
	// names one in its Request-URI, From, To, or as an asserted, preferred or called
	// identity; that a caller is hidden everywhere else is not seen through.
	Users []string `cbor:"2,keyasint,omitempty"`
	Limit int      `cbor:"3,keyasint"` // messages
	Bytes int      `cbor:"4,keyasint"` // of all of them together
}

// Find returns the newest messages that are wanted, in the order in which they were
// added, and whether older ones were left out for a limit. What is secret in them is
// masked.
func (l *Log) Find(q Query) (found []Message, more bool) {
	l.mu.Lock()
	segments := slices.Clone(l.segments)
	l.readers++
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		l.readers--
		l.mu.Unlock()
	}()
	size := 0
	for _, s := range slices.Backward(segments) {
		var part []Message
		for m, rest, ok := next(s); ok; m, rest, ok = next(rest) {
			if q.wants(m.Raw) {
				part = append(part, m)
			}
		}
		for _, m := range slices.Backward(part) {
			if size += len(m.Raw); len(found) >= q.Limit || size > q.Bytes {
				slices.Reverse(found)
				return found, true
			}
			m.Raw = bytes.Clone(m.Raw)
			Mask(m.Raw)
			found = append(found, m)
		}
	}
	slices.Reverse(found)
	return found, false
}

// wants reports whether a message is asked for.
func (q *Query) wants(raw []byte) bool {
	if bytes.HasPrefix(raw, []byte(diameterMark)) {
		return q.wantsDiameter(raw)
	}
	if pageMessageOf(raw, q.CallID) {
		return true
	}
	first := sipmsg.FirstCallID(q.CallID)
	if first != "" && !bytes.Contains(raw, []byte(first)) {
		return false
	}
	m, err := sipmsg.Parse(raw)
	switch {
	case err != nil:
		return false
	case q.CallID != "":
		return sipmsg.FirstCallID(m.CallID()) == first
	}
	return q.names(m)
}

// names reports whether a message names the user.
func (q *Query) names(m *sipmsg.Message) bool {
	if q.is(m.RequestURI()) {
		return true
	}
	for _, h := range []sipmsg.Header{sipmsg.From, sipmsg.To, sipmsg.PAssertedIdentity, sipmsg.PPreferredIdentity, sipmsg.PCalledPartyID} {
		for element := range m.Elements(h) {
			if a, err := sipmsg.ParseNameAddr(element); err == nil && q.is(a.URI) {
				return true
			}
		}
	}
	return false
}

func (q *Query) is(uri string) bool {
	if uri == "" {
		return false
	}
	u, err := sipmsg.ParseURI(uri)
	return err == nil && slices.Contains(q.Users, u.AOR())
}
