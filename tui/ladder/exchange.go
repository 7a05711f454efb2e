package ladder

import (
	"slices"
	"time"

	"bellwether/controller/api"
)

// Exchange is what was said under one Call-ID: a call, the registrations of a phone,
// or something else.
type Exchange struct {
	CallID   string
	Method   string // of its first request; INVITE for all that belongs to a call
	From, To string // identities
	Began    time.Time
	Last     time.Time // when the last message was sent
	Messages int       // on all hops
	// State is trying, ringing, confirmed or ended, or else the status and reason of the
	// last answer. Status is that of the answer, 0 without one.
	State  string
	Status int
}

// Exchanges are those of a trace, the one with the newest message first.
func Exchanges(t api.Trace) []Exchange {
	var out []Exchange
	at := map[string]int{}
	for _, m := range t.Messages {
		if DiameterSummary(m.Raw) != "" {
			continue
		}
		h := read(m.Raw)
		i, known := at[h.callID]
		if !known {
			i = len(out)
			at[h.callID] = i
			out = append(out, Exchange{CallID: h.callID, Method: h.method, From: h.fromURI, To: h.toURI, Began: m.At})
		}
		x := &out[i]
		x.Last = m.At
		x.Messages++
		x.take(h)
	}
	slices.SortStableFunc(out, func(a, b Exchange) int { return b.Last.Compare(a.Last) })
	return out
}

// What names it for people.
func (x *Exchange) What() string {
	switch x.Method {
	case "INVITE":
		return "call"
	case "REGISTER":
		return "registration"
	}
	return x.Method
}

// take learns from a message how it goes.
func (x *Exchange) take(h head) {
	inCall := slices.Contains([]string{"INVITE", "ACK", "CANCEL", "BYE"}, h.method)
	if inCall {
		x.Method = "INVITE"
	}
	switch up := x.State == "confirmed" || x.State == "ended"; {
	case h.text == "BYE":
		x.State, x.Status = "ended", 0
	case up, h.method == "ACK", h.method == "CANCEL", x.Method == "INVITE" && !inCall:
	case h.status == 0 && h.toTag != "" && h.method == "INVITE": // the older messages are forgotten
		x.State = "confirmed"
	case h.status == 0:
		x.State, x.Status = "trying", 0
	case h.status < 200 && h.method == "INVITE" && h.status > 100:
		x.State = "ringing"
	case h.status < 200:
	case h.status < 300 && h.method == "INVITE":
		x.State = "confirmed"
	default:
		x.State, x.Status = h.text, h.status
	}
}
