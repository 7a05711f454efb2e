// Package ladder makes a picture of the SIP messages of a call: a lane for each of
// those who take part, and an arrow for each hop of a message, with what happened to
// the cluster in between.
//
// It folds an api.Trace into lanes and rows (New), draws them (Picture), and writes
// a message, or how two of them differ, as lines to read. Of a trace with many calls
// it makes a list (Exchanges). All of it is pure.
//
// A lane is a place on the way of a call and not a worker: a worker that serves both
// halves of a call has two lanes, and a group that another worker takes over keeps
// its lane, which gets a new name there. The package knows places by the kinds of
// the workers at both ends of a hop and by the branches and tags of messages, never
// by what a message claims about the cluster.
//
// Anything may stand in a message: what cannot be read is shown as it is. There are
// at most MaxLanes lanes; whoever else takes part shares the last ones.
package ladder

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
)

// MaxLanes bounds the lanes of a ladder.
const MaxLanes = 40

// Lane is a place on the way of a call.
type Lane struct {
	Kind  string // p-cscf, i-cscf, s-cscf or server; empty: a phone
	Title string // who is there: the user of an identity, or what the worker is
	URI   string // the identity of a phone's user
	Name  string // the worker's id or the phone's address, at first
}

// outside reports whether the lane is a phone or a server, whose name is an address.
func (l Lane) outside() bool { return l.Kind == "" || l.Kind == server }

// What a row is.
type What int

// The kinds of rows.
const (
	Hop    What = iota // a message on its way from one lane to another
	Event              // something that happened to the cluster
	Handed             // a lane gets another name
)

// Row is one line of a ladder.
type Row struct {
	What What
	ID   string // stays the same when the trace grows
	At   time.Time
	// Since is the time since the row before; not below 0, though clocks of nodes differ.
	Since time.Duration

	Way     []int  // lanes from the sender to the receiver; of Handed: one; of an Event: none
	Text    string // method, or status and reason; of an Event what happened; of Handed the new name
	More    string // what an answer belongs to, and whether SDP is in it
	Status  int    // 0: a request
	Again   bool   // the same bytes went the same way before
	Message api.TraceMessage

	words string // by which it is found, in lower case
	same  string // what a message has in common with itself on the next hop
	local bool   // a hop says it for itself: it is not sent on

	copies int // retransmissions that the row stands for in a compact ladder
}

// Ladder is what a trace looks like.
type Ladder struct {
	Lanes []Lane
	Rows  []Row
}

var seed = maphash.MakeSeed()

// New folds the trace of one Call-ID. The caller is on the left.
func New(t api.Trace) Ladder {
	f := fold{callee: map[string]bool{}, marks: map[mark]int{}, sent: map[copied]bool{}, invited: map[string]bool{}, reached: map[visit]side{}}
	events := t.Events
	for _, m := range t.Messages {
		for len(events) > 0 && !events[0].At.After(m.At) {
			f.event(events[0])
			events = events[1:]
		}
		f.message(m)
	}
	for _, e := range events {
		f.event(e)
	}
	return f.done()
}

// copied is a message on a hop.
type copied struct {
	from, to int
	raw      string
}

func (f *fold) event(e api.TraceEvent) {
	f.rows = append(f.rows, Row{What: Event, ID: f.id("event", e.At, e.Text), At: e.At, Text: e.Text, words: strings.ToLower(e.Text)})
}

// id names a row by what it is; what is twice there is counted.
func (f *fold) id(what string, at time.Time, text string) string {
	return what + " " + strconv.FormatInt(at.UnixNano(), 36) + " " + strconv.FormatUint(maphash.String(seed, text), 36)
}

func (f *fold) message(m api.TraceMessage) {
	var from, to int
	h := head{text: PageSummary(m.Raw)}
	if h.text != "" {
		from, to = f.pageEnds(m)
	} else if summary := DiameterSummary(m.Raw); summary != "" {
		h, from, to = diameterHead(summary), f.diameterLane(m.From, m.Raw), f.diameterLane(m.To, m.Raw)
	} else {
		h = read(m.Raw)
		f.learn(h)
		from, to = f.ends(h, m)
	}
	r := Row{What: Hop, ID: f.id(m.Node+" "+m.From.Worker+m.From.Address+">"+m.To.Worker+m.To.Address, m.At, m.Raw), At: m.At, Way: []int{from, to},
		Text: h.text, More: h.more, Status: h.status, Message: m}
	r.words = strings.ToLower(strings.Join([]string{h.text, h.more, h.callID, h.fromURI, h.toURI, m.From.Worker, m.From.Address, m.To.Worker, m.To.Address}, "\n"))
	c := copied{from, to, m.Raw}
	r.Again = f.sent[c] && DiameterSummary(m.Raw) == "" // all AAAs of a session read the same
	f.sent[c] = true
	if h.text == "INVITE" {
		f.invited[h.branch] = true
	}
	// An ACK in the transaction of its INVITE is for a refusal (RFC 3261 §17.1.1.3).
	r.local = h.status == 100 || h.status > 0 && h.method == "CANCEL" || h.text == "ACK" && f.invited[h.branch]
	r.same = strings.Join([]string{h.text, h.cseq, h.fromTag, h.toTag, strconv.FormatBool(r.Again)}, "\n")
	f.rows = append(f.rows, r)
}

// done puts the lanes into their order.
func (f *fold) done() Ladder {
	order := make([]int, len(f.lanes))
	for i := range order {
		order[i] = i
	}
	rank := func(i int) int {
		l := f.lanes[i]
		if l.Kind == scscf && l.side == left && !f.called {
			return 4 // a registration comes to the S-CSCF last
		}
		if l.Kind == server && i == 0 {
			return 0 // the caller
		}
		near := map[string]int{"": 0, pcscf: 1, scscf: 2}
		switch n, ok := near[l.Kind]; {
		case !ok:
			return 3
		case l.side == right:
			return 6 - n
		default:
			return n
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(rank(a), rank(b)) })
	out := Ladder{Rows: f.rows}
	at := make([]int, len(order))
	for n, i := range order {
		at[i] = n
		out.Lanes = append(out.Lanes, f.lanes[i].Lane)
	}
	for _, r := range out.Rows {
		for i, lane := range r.Way {
			r.Way[i] = at[lane]
		}
	}
	out.time()
	return out
}

// time fills in how long each row is after the one before.
func (l *Ladder) time() {
	var before time.Time
	for i := range l.Rows {
		r := &l.Rows[i]
		if r.What == Handed { // told by the message that follows
			continue
		}
		if r.Since = 0; !before.IsZero() {
			r.Since = max(0, r.At.Sub(before))
		}
		before = r.At
	}
}

// stop is where a message has come to.
type stop struct {
	lane int
	same string
}

// Whole returns the ladder with one row for each message, over all its hops. What
// workers tell each other about a hop only, such as 100 Trying, is left out.
func (l Ladder) Whole() Ladder {
	out := Ladder{Lanes: l.Lanes}
	open := map[stop]int{} // rows of messages that may go on
	var handed []Row       // they belong to the message that follows
	for _, r := range l.Rows {
		if r.What == Handed {
			handed = append(handed, r)
			continue
		}
		if r.What == Event {
			out.Rows = append(out.Rows, r)
			continue
		}
		from, to := r.Way[0], r.Way[1]
		if r.local && !l.Lanes[from].outside() && !l.Lanes[to].outside() {
			continue
		}
		if l.Lanes[to].Kind == hss { // the request goes on below the answer of the HSS
			clear(open)
		}
		at, known := open[stop{from, r.same}]
		if known = known && !r.local && out.Rows[at].ahead(to) && (handed == nil || at == len(out.Rows)-1); known {
			before := out.Rows[at]
			before.Way, before.words = append(slices.Clone(before.Way), to), before.words+"\n"+r.words
			r = before
			out.Rows = slices.Delete(out.Rows, at, at+1)
		} else {
			at = len(out.Rows)
		}
		if handed != nil { // the rows above have the names of before
			clear(open)
		}
		delete(open, stop{from, r.same})
		out.Rows = slices.Insert(out.Rows, at, append(handed, r)...)
		open[stop{to, r.same}] = at + len(handed)
		handed = nil
	}
	out.time()
	return out
}

// ahead reports whether a lane is further on the way of a message.
func (r *Row) ahead(lane int) bool {
	n := len(r.Way)
	return (r.Way[n-2] < r.Way[n-1]) == (r.Way[n-1] < lane)
}

// Only returns the ladder of the messages that have a text, whatever its case, in
// what the row says, their Call-ID, From and To, or the names and addresses of the
// hop, and of events that contain it.
func (l Ladder) Only(text string) Ladder {
	if text == "" {
		return l
	}
	out := Ladder{Lanes: l.Lanes}
	text = strings.ToLower(text)
	var handed []Row // that matter only for what follows
	for _, r := range l.Rows {
		if r.What == Handed {
			handed = append(handed, r)
		} else if strings.Contains(r.words, text) {
			out.Rows = append(append(out.Rows, handed...), r)
			handed = nil
		}
	}
	out.time()
	return out
}

// Names are the names of the lanes at a row.
func (l Ladder) Names(row int) []string {
	out := make([]string, len(l.Lanes))
	for i, x := range l.Lanes {
		out[i] = x.Name
	}
	for _, r := range l.Rows[:max(0, min(row+1, len(l.Rows)))] {
		if r.What == Handed {
			out[r.Way[0]] = r.Text
		}
	}
	return out
}

// Of is the lane of a user, by an identity as people write it; without one that of
// the caller.
func (l Ladder) Of(user string) int {
	return max(0, slices.IndexFunc(l.Lanes, func(x Lane) bool { return x.Kind == "" && user != "" && same(x.URI, user) }))
}

// Find is the index of a row by its ID, -1 if it is not there.
func (l Ladder) Find(id string) int {
	return slices.IndexFunc(l.Rows, func(r Row) bool { return r.ID == id })
}

// head is what the fold needs of a message.
type head struct {
	callID, branch, cseq string
	method               string // that it belongs to
	fromURI, fromTag     string
	toURI, toTag         string
	status               int
	text, more           string
}

func read(raw string) head {
	m := Parse(raw)
	h := head{callID: m.Header("Call-ID"), cseq: strings.Join(strings.Fields(m.Header("CSeq")), " ")}
	h.fromURI, h.fromTag = address(m.Header("From"))
	h.toURI, h.toTag = address(m.Header("To"))
	via, _, _ := strings.Cut(m.Header("Via"), ",")
	h.branch = parameter(via, "branch")
	_, h.method, _ = strings.Cut(h.cseq, " ")
	var more []string
	if rest, ok := strings.CutPrefix(m.Start, "SIP/2.0 "); ok {
		h.text = rest
		code, _, _ := strings.Cut(rest, " ")
		h.status, _ = strconv.Atoi(code)
		h.status = max(h.status, 1)
		more = append(more, h.method)
	} else {
		h.text, _, _ = strings.Cut(m.Start, " ")
		if h.text == "INVITE" && h.toTag != "" {
			h.text = "re-INVITE"
		}
	}
	if m.sdp() {
		more = append(more, "sdp")
	}
	h.more = strings.Join(more, " ")
	return h
}
