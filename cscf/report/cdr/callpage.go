package cdr

import (
	"bytes"
	"hash/fnv"
	"maps"
	"slices"
	"time"
)

const (
	// MaxCallAge is how long before the start of a leg the other legs of its call are looked for.
	MaxCallAge = 12 * time.Hour

	maxLegs = 256           // of one Call-ID or ICID; with more, each record is a call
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
	for _, c := range Group(slices.Collect(maps.Values(related))) {
		for _, r := range c {
			if c.owns(r) {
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
			return c.owns(other) && (listed[other.ID] || !after.End.IsZero() && compare(other.Cursor(), after) <= 0 && q.Wants(other))
		})})
		listed[r.ID] = true
	}
	return legs, next, nil
}

// owns is false for a leg that two calls share, in the one that is its callee's.
func (c Call) owns(r Record) bool {
	return r.CalleeICID == "" || r.CalleeICID == r.ICID || !slices.ContainsFunc(c, func(own Record) bool { return own.ICID == r.CalleeICID })
}

// keys are what a record may have in common with the other legs of its calls.
func (r Record) keys() []string {
	keys := []string{r.CallID}
	for _, icid := range []string{r.ICID, r.CalleeICID} {
		if icid != "" && !slices.Contains(keys, icid) {
			keys = append(keys, icid)
		}
	}
	return keys
}

// related returns by their id the records that may be of the calls on a page; nil if they are too many.
func (list Lister) related(page []Record) (map[string]Record, error) {
	var q Query
	found := map[string][]Record{}
	for _, r := range page {
		for _, key := range r.keys() {
			found[key] = nil
		}
		if since := r.Start.Add(-MaxCallAge); q.Since.IsZero() || since.Before(q.Since) {
			q.Since = since
		}
	}
	for held := 0; len(found) > 0; {
		q.CallIDs = nil
		for key := range found {
			q.CallIDs = append(q.CallIDs, hashKey([]byte(key)))
		}
		slices.Sort(q.CallIDs)
		records, more, err := list(q)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			for _, key := range r.keys() {
				switch known, wanted := found[key]; {
				case !wanted, slices.ContainsFunc(known, func(k Record) bool { return k.ID == r.ID }):
				case len(known) == maxLegs:
					delete(found, key)
					held -= maxLegs
				default:
					found[key] = append(known, r)
					held++
				}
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
	byID := map[string]Record{}
	for _, records := range found {
		for _, r := range records {
			byID[r.ID] = r
		}
	}
	return byID, nil
}

func hashKey(key []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(key) // never fails
	return h.Sum64()
}

func (q Query) hasKey(key []byte) bool {
	_, found := slices.BinarySearch(q.CallIDs, hashKey(key))
	return found
}

// skips reports, without parsing a line, that it has none of the CallIDs.
func (q Query) skips(line []byte) bool {
	if len(q.CallIDs) == 0 {
		return false
	}
	for i, field := range [...]string{`"call_id":"`, `"icid":"`, `"callee_icid":"`} {
		_, rest, found := bytes.Cut(line, []byte(field))
		key, _, _ := bytes.Cut(rest, []byte(`"`))
		if !found && i == 0 || found && (bytes.IndexByte(key, '\\') >= 0 || q.hasKey(key)) {
			return false
		}
	}
	return true
}
