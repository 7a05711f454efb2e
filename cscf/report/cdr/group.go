package cdr

import (
	"cmp"
	"slices"
	"time"

	"bellwether/cscf/sipmsg/private"
)

// maxGap is the longest pause between two legs of a call that lack an ICID. It allows for the skew of clocks.
const maxGap = 5 * time.Second

// Group sorts records into calls by their ICID. A leg with the ICIDs of two calls is in both. The cost
// is quadratic in the records of one Call-ID.
func Group(records []Record) (calls []Call) {
	records = slices.SortedFunc(slices.Values(records), func(a, b Record) int {
		return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.ID, b.ID))
	})
	sets := newSets(len(records))
	byICID, byCallID := map[string]int{}, map[string][]int{}
	for i, r := range records {
		byCallID[r.CallID] = append(byCallID[r.CallID], i)
		if first, known := byICID[r.ICID]; known {
			sets.join(i, first)
		} else if r.ICID != "" {
			byICID[r.ICID] = i
		}
	}
	for _, same := range byCallID {
		guess(records, same, sets)
	}
	index := map[int]int{}
	add := func(member int, r Record) {
		at, known := index[sets.root(member)]
		if !known {
			at, index[sets.root(member)], calls = len(calls), len(calls), append(calls, nil)
		}
		calls[at] = append(calls[at], r)
	}
	for i, r := range records {
		add(i, r)
		if other, known := byICID[r.CalleeICID]; known && sets.root(other) != sets.root(i) {
			add(other, r)
		}
	}
	for _, c := range calls {
		c.putCallerFirst()
	}
	return calls
}

// sets are disjoint sets of indexes.
type sets []int

func newSets(n int) sets {
	s := make(sets, n)
	for i := range s {
		s[i] = i
	}
	return s
}

func (s sets) root(i int) int {
	for s[i] != i {
		i = s[i]
	}
	return i
}

func (s sets) join(i, j int) { s[s.root(i)] = s.root(j) }

// putCallerFirst does not go by the start alone, since clocks differ.
func (c Call) putCallerFirst() {
	rank := func(r Record) int {
		switch {
		case r.ofWebCall():
			return 0
		case r.rungInVain():
			return 4
		case r.LegReason == private.Diversion, r.Half == "term" && r.TrunkOut != "":
			return 3
		case r.transferred(), r.Half == "term":
			return 2
		}
		return 1
	}
	at := 0
	for i, r := range c {
		if rank(r) < rank(c[at]) {
			at = i
		}
	}
	first := c[at]
	copy(c[1:], c[:at])
	c[0] = first
}

// guess joins each of the records of one Call-ID to the nearest earlier one that it continues. Where
// clocks differ, that may be a later one.
func guess(records []Record, same []int, s sets) {
	for i := range same {
		for step := 1; step < len(same); step++ {
			j := i - step
			if j < 0 {
				j = step
			}
			if r, other := &records[same[i]], &records[same[j]]; r.continues(other) && (j < i || !other.continues(r)) {
				s.join(same[i], same[j])
				break
			}
		}
	}
}

// continues reports whether r is a further leg of the call of another record, where no ICID tells. A
// phone chooses its Call-ID, so the legs must also meet in time and fit by their parties.
func (r *Record) continues(other *Record) bool {
	switch {
	case r.ICID != "" && other.ICID != "" && !other.ofWebCall(): // whose INVITE may have passed a PBX or a ring
		return false
	case r.Start.Sub(other.End) > maxGap || other.Start.Sub(r.Start) > maxGap:
		return false
	case other.Member:
		return false
	case r.Member:
		return r.From == other.From
	case r.diverts(other):
		return true
	case r.TrunkIn != "":
		return r.TrunkIn == other.TrunkIn && r.Caller == other.Caller && r.From == other.From && r.Dialled == other.Dialled
	case r.Transfer && other.Transfer:
		return r.From == other.From
	case r.Transfer:
		return r.TrunkOut == other.TrunkOut && !other.Answer.IsZero()
	}
	return other.ofWebCall() && !r.ofWebCall() && r.From == other.From // the proxy has called through the cluster
}
