package cdr

import (
	"slices"
	"strconv"
	"testing"
	"time"
)

func TestAPageShrinksWhereItsCallsHaveTooManyLegs(t *testing.T) {
	now := time.Now()
	var page []Record
	for i := range 2 * maxHeld / maxLegs {
		page = append(page, Record{ID: strconv.Itoa(i), CallID: strconv.Itoa(i), End: now})
	}
	legs, next, err := Lister(func(q Query) (found []Record, more bool, err error) {
		if q.CallIDs == nil {
			return slices.Clone(page), false, nil
		}
		for _, r := range page {
			for i := 0; len(q.CallIDs) == len(page) && i <= maxLegs/2; i++ {
				r.ID = strconv.Itoa(i)
				found = append(found, r)
			}
		}
		return found, false, nil
	}).Legs(Query{})
	if err != nil || len(legs) != len(page)/2 || next != legs[len(legs)-1].Cursor() {
		t.Errorf("%d legs, then %v, %v", len(legs), next, err)
	}
}
