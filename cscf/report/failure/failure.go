// Package failure keeps the last requests that the workers of a process answered with
// an error, and finds the cause of one from what each hop recorded.
//
// Call records cannot serve for this: only an S-CSCF writes them, and only of INVITEs.
// The package stores no messages (package trace does) and nothing on disk.
//
// Invariants:
//   - A response that [Failed] counts is recorded by each worker that sends it.
//   - Failures and refusals have separate rings, so a flood of 403 displaces no 504.
//   - Inner hops have separate rings, so they displace no response to a phone.
//   - A ring grows on demand up to its capacity, and each text of a record is bounded.
//
// Failure modes: the oldest records are overwritten, and all are lost when the process
// ends. Without the records of an inner hop, the cause names the last known one.
package failure

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unique"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Capacity is the number of failures, and of refusals, that a [Log] lists.
const Capacity = 4096

// innerCapacity has room for the four inner hops of each listed response, and for
// forks and responses that are still on their way to the P-CSCF.
const innerCapacity = 5 * Capacity

// Bounds of a record's texts, in bytes.
const (
	maxCallID = 256
	maxURI    = 128
	maxWord   = 64
)

// Failed reports whether a final response counts as a failure.
func Failed(status int) bool { return status == 408 || status/100 == 5 }

// Refused reports whether a final response is an ordinary refusal: the 380 to an emergency
// call, or any other error but a challenge and the 487 that follows a CANCEL. A challenge
// to a BYE is a refusal: it is not routine, and many phones do not answer it.
func Refused(method string, status int) bool {
	switch status {
	case 380:
		return true
	case 407:
		return method == "BYE"
	}
	return status >= 400 && status != 401 && status != 487 && !Failed(status)
}

// Record is an error response of one worker.
type Record struct {
	Cursor Cursor `cbor:"1,keyasint"`
	CallID string `cbor:"2,keyasint"`
	CSeq   uint32 `cbor:"3,keyasint"`
	Method string `cbor:"4,keyasint"`
	From   string `cbor:"5,keyasint"` // URI of the From header
	To     string `cbor:"6,keyasint"` // URI of the To header
	Status int    `cbor:"7,keyasint"`
	Reason string `cbor:"8,keyasint"` // phrase

	Previous Party              `cbor:"9,keyasint"` // sent the request
	Worker   Party              `cbor:"10,keyasint"`
	Next     Party              `cbor:"11,keyasint"` // as in transaction.Answer
	Origin   transaction.Origin `cbor:"12,keyasint"`
	Received int                `cbor:"13,keyasint"`
	Trunk    string             `cbor:"14,keyasint,omitempty"` // that was tried last
}

// Of returns the record of a worker's response. party names its neighbours.
func Of(a transaction.Answer, worker Party, party func(transaction.Peer) Party) Record {
	m := a.Request
	from, _ := m.From() // a malformed header leaves its URI empty
	to, _ := m.To()
	cseq, _ := m.CSeq()
	return Record{
		Cursor: Cursor{At: time.Now().UnixNano()},
		CallID: m.CallID(), CSeq: cseq, Method: m.Method(), From: from.URI, To: to.URI,
		Status: a.Status, Reason: cmp.Or(a.Reason, sipmsg.ReasonPhrase(a.Status)), Origin: a.Origin, Received: a.Received,
		Previous: party(a.From), Next: party(a.Next), Trunk: a.Trunk, Worker: worker,
	}
}

// Party is a worker or, with Group 0, an address outside the cluster.
type Party struct {
	Group state.GroupID `cbor:"1,keyasint,omitempty"`
	Kind  state.Kind    `cbor:"2,keyasint,omitempty"`
	Name  string        `cbor:"3,keyasint,omitempty"` // worker id or address
}

// Cursor is a record's place in the order of all records.
type Cursor struct {
	At  int64  `cbor:"1,keyasint"` // Unix ns
	Seq uint64 `cbor:"2,keyasint"` // set by Log.Add
}

// newestFirst orders cursors as records are listed.
func newestFirst(a, b Cursor) int { return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(b.Seq, a.Seq)) }

// Edge reports whether the record is a P-CSCF's or a PN's response to a phone.
func (r *Record) Edge() bool {
	return (r.Worker.Kind == state.PCSCF || r.Worker.Kind == state.PN) && r.Previous.Group == 0
}

// Log holds the last records. The zero value is empty and safe for concurrent use.
type Log struct {
	mu               sync.Mutex
	failed, refusals rings
}

type rings struct{ edge, inner ring }

type ring struct {
	records []*entry
	added   uint64
}

// entry is a Record in a ring. Most records differ only in their request, so the rest is interned.
type entry struct {
	cursor           Cursor
	callID, from, to string
	cseq             uint32
	rest             unique.Handle[Record]
}

func entryOf(r Record) *entry {
	e := &entry{cursor: r.Cursor, callID: r.CallID, from: r.From, to: r.To, cseq: r.CSeq}
	r.Cursor, r.CallID, r.From, r.To, r.CSeq = Cursor{}, "", "", "", 0
	e.rest = unique.Make(r)
	return e
}

func (e *entry) record() Record {
	r := e.rest.Value()
	r.Cursor, r.CallID, r.From, r.To, r.CSeq = e.cursor, e.callID, e.from, e.to, e.cseq
	return r
}

func (l *Log) ring(refused, edge bool) *ring {
	kind := &l.failed
	if refused {
		kind = &l.refusals
	}
	if edge {
		return &kind.edge
	}
	return &kind.inner
}

// Add copies a record into the log, and truncates its texts.
func (l *Log) Add(r Record) {
	capacity := uint64(Capacity)
	if !r.Edge() {
		capacity, r.From, r.To = innerCapacity, "", "" // the P-CSCF's record has the URIs
	}
	r.Trunk = bounded(r.Trunk, maxWord)
	r.CallID, r.From, r.To = bounded(r.CallID, maxCallID), bounded(r.From, maxURI), bounded(r.To, maxURI)
	r.Method, r.Reason = bounded(r.Method, maxWord), bounded(r.Reason, maxWord)
	e := entryOf(r)
	l.mu.Lock()
	defer l.mu.Unlock()
	g := l.ring(!Failed(r.Status), r.Edge())
	e.cursor.Seq = g.added
	if g.added < capacity {
		g.records = append(g.records, e)
	} else {
		g.records[g.added%capacity] = e
	}
	g.added++
}

// bounded copies at most n bytes of a text, as UTF-8: CBOR decoders reject anything else.
func bounded(text string, n int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), n)], "?"))
}

// Query asks for a page of the responses to phones or, with CallIDs, for the records of
// the inner hops of those calls.
type Query struct {
	Refused bool     `cbor:"1,keyasint,omitempty"` // refusals, not failures
	Match   string   `cbor:"2,keyasint,omitempty"` // part of From, To, Call-ID, method or status, in any case
	After   Cursor   `cbor:"3,keyasint"`           // last record of the previous page; zero: the first page
	Limit   int      `cbor:"4,keyasint"`
	CallIDs []string `cbor:"5,keyasint,omitempty"`
}

// Page is the reply to a Query, the newest first.
type Page struct {
	Records []Record `cbor:"1,keyasint"`
	More    bool     `cbor:"2,keyasint,omitempty"`
}

// Find answers a query.
func (l *Log) Find(q Query) Page {
	l.mu.Lock()
	all := slices.Clone(l.ring(q.Refused, len(q.CallIDs) == 0).records)
	l.mu.Unlock()
	calls := make(map[string]bool, len(q.CallIDs))
	for _, id := range q.CallIDs {
		calls[id] = true
	}
	match := strings.ToLower(q.Match)
	all = slices.DeleteFunc(all, func(e *entry) bool {
		if len(calls) > 0 {
			return !calls[e.callID]
		}
		r := e.record()
		return q.After.At != 0 && newestFirst(r.Cursor, q.After) <= 0 || !r.contains(match)
	})
	slices.SortFunc(all, func(a, b *entry) int { return newestFirst(a.cursor, b.cursor) })
	page := Page{More: len(all) > q.Limit}
	for _, e := range all[:max(0, min(len(all), q.Limit))] {
		page.Records = append(page.Records, e.record())
	}
	return page
}

func (r *Record) contains(lower string) bool {
	return lower == "" || slices.ContainsFunc([]string{r.From, r.To, r.CallID, r.Method, strconv.Itoa(r.Status)},
		func(text string) bool { return strings.Contains(strings.ToLower(text), lower) })
}

// Merge makes one page of at most limit records from the pages of several processes.
func Merge(limit int, pages ...Page) Page {
	var out Page
	for _, p := range pages {
		out.Records, out.More = append(out.Records, p.Records...), out.More || p.More
	}
	slices.SortFunc(out.Records, func(a, b Record) int { return newestFirst(a.Cursor, b.Cursor) })
	if len(out.Records) > limit {
		out.Records, out.More = out.Records[:limit], true
	}
	return out
}
