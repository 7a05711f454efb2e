package alg

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
	rtpstream "bellwether/media/stream"
)

// At a trunk, a side whose SDP has telephone-event gets DTMF keys as events (RFC 4733), and any
// other side by INFO.

const (
	eventsPT   = 101
	eventsRate = 8000
	// maxKeyRequests is how many INFOs are recognised when they are repeated to a successor.
	maxKeyRequests = 4
)

// keyState is the stored part of a session's conversion. The digits, which may be a PIN, are not stored.
type keyState struct {
	Sent     uint64   // the number of the last key for the gateway
	Heard    uint64   // and of the last one from the present gateway
	Requests []string `json:",omitempty"`
}

// takesInfo reports whether the sender of a message is taken to understand keys by INFO. A
// provider without telephone-event may well want tones, so it has to name the content type.
func takesInfo(m *sipmsg.Message, from Direction) bool {
	for accepted := range m.Named("Accept") {
		if strings.Contains(strings.ToLower(accepted), rtpstream.InfoType) {
			return true
		}
	}
	for method := range m.Elements(sipmsg.Allow) {
		if from == core && method == "INFO" {
			return true
		}
	}
	return false
}

// events returns the telephone-event of a description, if possible that with a clock of rate Hz.
func (m media) events(rate uint32) (found session.Format) {
	for _, f := range m.Formats {
		if f.Name == codecs.TelephoneEvent && (found.Rate == 0 || f.Rate == rate) {
			found = f
		}
	}
	return found
}

// withEvents adds telephone-event to the SDP of a side that has only INFO, and notes its payload
// type in described. offered is nil for an offer.
func (d *dialog) withEvents(parsed sdp.Description, described, offered []media, from Direction) sdp.Description {
	i := voice(described)
	if !d.TakesInfo[from] || i < 0 || i >= len(parsed.Sections) || described[i].Mode != terminated || described[i].events(0).Rate != 0 {
		return parsed
	}
	m, s, format := &described[i], &parsed.Sections[i], session.Format{PT: eventsPT, Rate: eventsRate}
	taken := func() bool { return slices.Contains(s.Fields[3:], strconv.Itoa(int(format.PT))) }
	if offered != nil {
		format = offered[i].events(cmp.Or(m.ClockRate, eventsRate))
	} else {
		if before := d.Agreed[from.other()]; i < len(before) {
			format = cmp.Or(before[i].events(eventsRate), format)
		}
		for format.PT = cmp.Or(m.AddedEvents, format.PT); taken() && format.PT < 127; {
			format.PT++
		}
	}
	if pt := strconv.Itoa(int(format.PT)); format.Rate != 0 && !taken() {
		m.AddedEvents, s.Fields = format.PT, append(s.Fields, pt)
		s.Lines = append(s.Lines, "a=rtpmap:"+pt+" telephone-event/"+strconv.Itoa(int(format.Rate)), "a=fmtp:"+pt+" 0-15")
	}
	return parsed
}

// addKeys completes one side of a session's audio.
func (g *leg) addKeys(end *session.Side, sides [2]media, side Direction) {
	own, other := sides[side], sides[side.other()]
	if g.Trunk == "" || own.Mode != terminated {
		return
	}
	answer := sides[g.dialog(g.Active).Offerer.other()]
	if end.Events = own.events(cmp.Or(own.Codec.Rate, answer.ClockRate, eventsRate)); end.Events.Rate != 0 && other.AddedEvents != 0 {
		end.ReportEvents = []uint8{other.AddedEvents}
		if end.Events.PT != other.AddedEvents && !slices.ContainsFunc(other.Formats, func(f session.Format) bool { return f.PT == end.Events.PT }) {
			end.ReportEvents = append(end.ReportEvents, end.Events.PT) // some send with their own number
		}
	}
	for _, k := range g.keys {
		if k.FromCore == (side == access) {
			end.Keys = append(end.Keys, k)
		}
	}
}

// SendKey has the relay send the key in an INFO to the other side, as a telephone event. It
// reports false if the INFO has to pass instead. id is the same for its retransmissions.
func (a *ALG) SendKey(l *transaction.Layer, info *sipmsg.Message, id string, from Direction, e Edge) bool {
	contentType, _ := info.Value(sipmsg.ContentType)
	contentType, _, _ = strings.Cut(contentType, ";")
	key, _ := rtpstream.ParseInfo(strings.ToLower(strings.TrimSpace(contentType)), info.Body())
	a.mu.Lock()
	defer a.mu.Unlock()
	g := a.atEdge(info.CallID(), e)
	if g == nil || !g.Plays || key.Digit == 0 {
		return false
	}
	k := &g.Keys
	if slices.Contains(k.Requests, id) {
		return true
	}
	sides, _, _ := g.dialog(g.Active).voice()
	if to := sides[from.other()]; to.Mode != terminated || to.events(0).Rate == 0 || !to.direction().Receives() {
		return false
	}
	k.Sent, k.Requests = k.Sent+1, append(k.Requests[max(0, len(k.Requests)+1-maxKeyRequests):], id)
	g.keys = session.AppendKey(g.keys, session.Key{Number: k.Sent, Digit: key.Digit, Duration: key.Duration, FromCore: from == core})
	a.save(l, g)
	return true
}

// handOverKeys keeps the next gateway from repeating keys.
func (g *leg) handOverKeys() {
	g.keys = slices.DeleteFunc(g.keys, func(k session.Key) bool { return k.Number <= g.keysGiven })
	g.Keys.Heard = 0
}

// Key is a telephone event for a side that has only INFO.
type Key struct {
	CallID string
	Edge   uint64 // Edge.ID
	From   Direction

	ContentType string // of the INFO
	Body        []byte
}

// OnKey sets the function that gets each Key once, in order. It must not block.
func (a *ALG) OnKey(f func(Key)) { a.onKey.Store(&f) }

func (a *ALG) deliverKeys(p control.Poll) {
	if deliver := a.onKey.Load(); deliver != nil && len(p.Keys) > 0 {
		for _, k := range a.takeKeys(p) {
			(*deliver)(k)
		}
	}
}

func (a *ALG) takeKeys(p control.Poll) (fresh []Key) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, keys := range p.Keys {
		g := a.live[id]
		if g == nil || p.Gateway != g.Gateway || p.Handovers[id] != g.Handovers {
			continue
		}
		for _, k := range keys {
			if k.Number <= g.Keys.Heard {
				continue
			}
			key := Key{CallID: g.CallID, Edge: g.Edge, ContentType: rtpstream.InfoType, Body: rtpstream.Event{Digit: k.Digit, Duration: k.Duration}.Info()}
			if k.FromCore {
				key.From = core
			}
			fresh, g.Keys.Heard = append(fresh, key), k.Number
		}
		a.write(nil, g)
	}
	return fresh
}
