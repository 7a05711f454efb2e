package rpc

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// CallsMsg says which halves of calls are wanted. Its zero value asks for all of
// them, up to MaxCalls.
type CallsMsg struct {
	Match  string   `cbor:"1,keyasint,omitempty"` // in lower case: a part of the Call-ID or of a party
	State  string   `cbor:"2,keyasint,omitempty"`
	Groups []uint32 `cbor:"3,keyasint,omitempty"` // one of them has the phone or the user of the half; nil: any
	Down   bool     `cbor:"4,keyasint,omitempty"` // the newest or greatest first
	After  CallAt   `cbor:"5,keyasint"`           // only what comes after it in that order; zero: all
	Limit  int      `cbor:"6,keyasint,omitempty"`

	CallIDs []string `cbor:"7,keyasint,omitempty"` // if there are any: the halves of these, and nothing else counts

	By    Column            `cbor:"8,keyasint,omitempty"` // what they are ordered by
	Names map[uint32]string `cbor:"9,keyasint,omitempty"` // for ByWorker: who serves each group of phones
}

// Column is what halves of calls are ordered by, and then by Call-ID.
type Column string

// The columns.
const (
	ByStart  Column = ""
	ByCallID Column = "call-id"
	ByFrom   Column = "from" // without its scheme, like To
	ByTo     Column = "to"
	ByState  Column = "state"
	ByWorker Column = "workers" // the P-CSCF of the phone
)

// CallsReply lists halves of calls.
type CallsReply struct {
	Served
	Calls []Call `cbor:"1,keyasint"`

	// How many match whether or not they are listed, by their half.
	Orig int `cbor:"2,keyasint,omitempty"`
	Term int `cbor:"3,keyasint,omitempty"`

	More bool `cbor:"4,keyasint,omitempty"` // more of them follow those that are listed
}

// CallAt is the place of a half in the order that was asked for.
type CallAt struct {
	Began  int64  `cbor:"1,keyasint,omitempty"` // Unix microseconds; 0 where it does not count
	CallID string `cbor:"2,keyasint,omitempty"`
	Text   string `cbor:"3,keyasint,omitempty"` // what else it is ordered by
}

// At is the place of a half, the same before and after it was sent.
func (m CallsMsg) At(c Call) CallAt {
	at := CallAt{CallID: c.CallID}
	switch m.By {
	case ByStart:
		at.Began = c.Started.Round(time.Microsecond).UnixMicro()
	case ByFrom:
		_, at.Text, _ = strings.Cut(c.From, ":")
	case ByTo:
		_, at.Text, _ = strings.Cut(c.To, ":")
	case ByState:
		at.Text = c.State
	case ByWorker:
		at.Text = m.Names[c.PCSCF]
	}
	return at
}

// Order compares two places: it is negative if a comes first.
func (m CallsMsg) Order(a, b CallAt) int {
	if m.Down {
		a, b = b, a
	}
	return cmp.Or(cmp.Compare(a.Began, b.Began), cmp.Compare(a.Text, b.Text), cmp.Compare(a.CallID, b.CallID))
}

// Matches reports whether a half is among those that are asked for, on whatever page.
func (m CallsMsg) Matches(c Call) bool {
	has := func(s string) bool { return strings.Contains(strings.ToLower(s), m.Match) }
	return (m.State == "" || c.State == m.State) &&
		(m.Groups == nil || slices.Contains(m.Groups, c.PCSCF) || slices.Contains(m.Groups, c.Group)) &&
		(m.Match == "" || has(c.CallID) || has(c.From) || has(c.To))
}

// Pick answers m, given all halves that there are.
func (m CallsMsg) Pick(all []Call) CallsReply {
	out := CallsReply{Calls: []Call{}}
	limit := m.Limit
	if limit <= 0 || limit > MaxCalls {
		limit = MaxCalls
	}
	named := make(map[string]bool, len(m.CallIDs))
	for _, id := range m.CallIDs {
		named[id] = true
	}
	var listed []placed
	for i, c := range all {
		switch {
		case len(named) > 0:
			if named[c.CallID] {
				out.Calls = append(out.Calls, c)
			}
			continue
		case !m.Matches(c):
			continue
		case c.Role == "orig":
			out.Orig++
		default:
			out.Term++
		}
		if at := m.At(c); m.After == (CallAt{}) || m.Order(at, m.After) > 0 {
			listed = append(listed, placed{at, i})
		}
	}
	slices.SortFunc(listed, func(a, b placed) int {
		return cmp.Or(m.Order(a.at, b.at), cmp.Compare(all[a.i].Role, all[b.i].Role))
	})
	if len(listed) > limit {
		listed, out.More = listed[:limit], true
	}
	for _, p := range listed {
		out.Calls = append(out.Calls, all[p.i])
	}
	return out
}

// placed is number i of some halves, and its place.
type placed struct {
	at CallAt
	i  int
}
