package cdr

import (
	"bytes"
	"hash/fnv"
	"slices"
	"time"
)

const (
	// MaxCallAge is how long before the start of a leg the other legs of its call are looked for.
	MaxCallAge = 12 * time.Hour

	maxLegs = 256           // of one Call-ID; with more, each record is a call
	maxHeld = 128 * maxLegs // records in memory for one page
)

// Lister returns a page of the records of all nodes.
type Lister func(q Query) (page []Record, more bool, err error)

// Leg is a record that a query wants, with its whole call.
type Leg struct {
	Record
	Call Call
	// Lead says that no leg of Call comes before this one, on this page or an earlier one.
	Lead bool
}

// Legs returns a page of records with their calls. It may be short or empty. next is the After of
// the following page, or zero.
func (list Lister) Legs(q Query) (legs []Leg, next Cursor, err error) {
	page, more, err := list(q)
	if err != nil || len(page) == 0 {
		return nil, next, err
	}
	if more {
		next = page[len(page)-1].Cursor()
	}
	related, err := list.related(page)
	for related == nil && err == nil {
		page = page[:len(page)/2]
		next = page[len(page)-1].Cursor()
		related, err = list.related(page)
	}
	if err != nil {
		return nil, next, err
	}
	calls := map[string]Call{}
	for _, records := range related {
		for _, c := range Group(records) {
			for _, r := range c {
				calls[r.ID] = c
			}
		}
	}
	// A leg that was written since the page was read is not on it, and must not take the lead.
	listed := map[string]bool{}
	after := q.After
	q.After = Cursor{}
	for _, r := range page {
		c := calls[r.ID]
		if c == nil {
			c = Call{r}
		}
		legs = append(legs, Leg{Record: r, Call: c, Lead: !slices.ContainsFunc(c, func(other Record) bool {
			return listed[other.ID] || !after.End.IsZero() && compare(other.Cursor(), after) <= 0 && q.Wants(other)
		})})
		listed[r.ID] = true
	}
	return legs, next, nil
}

// related returns by Call-ID the records that may be of the calls on a page; nil if they are too many.
func (list Lister) related(page []Record) (map[string][]Record, error) {
	var q Query
	found := map[string][]Record{}
	for _, r := range page {
		found[r.CallID] = nil
		if since := r.Start.Add(-MaxCallAge); q.Since.IsZero() || since.Before(q.Since) {
			q.Since = since
		}
	}
	for held := 0; len(found) > 0; {
		q.CallIDs = nil
		for id := range found {
			q.CallIDs = append(q.CallIDs, hashCallID([]byte(id)))
		}
		slices.Sort(q.CallIDs)
		records, more, err := list(q)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			switch known, wanted := found[r.CallID]; {
			case !wanted, slices.ContainsFunc(known, func(k Record) bool { return k.ID == r.ID }):
			case len(known) == maxLegs:
				delete(found, r.CallID)
				held -= maxLegs
			default:
				found[r.CallID] = append(known, r)
				held++
			}
		}
		if held > maxHeld {
			return nil, nil
		}
		if !more || len(records) == 0 {
			break
		}
		q.After = records[len(records)-1].Cursor()
	}
	return found, nil
}

func hashCallID(id []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(id) // never fails
	return h.Sum64()
}

func (q Query) hasCallID(id []byte) bool {
	_, found := slices.BinarySearch(q.CallIDs, hashCallID(id))
	return found
}

// skips reports, without parsing a line, that it has none of the CallIDs.
func (q Query) skips(line []byte) bool {
	if len(q.CallIDs) == 0 {
		return false
	}
	_, rest, found := bytes.Cut(line, []byte(`"call_id":"`))
	id, _, _ := bytes.Cut(rest, []byte(`"`))
	return found && bytes.IndexByte(id, '\\') < 0 && !q.hasCallID(id)
}
