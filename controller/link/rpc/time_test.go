package rpc

import (
	"fmt"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
)

func overLink[T any](t *testing.T, sent T) (received T) {
	t.Helper()
	if err := Decode(Encode(sent), &received); err != nil {
		t.Fatal(err)
	}
	return received
}

func TestAPageOfCallRecordsContinuesExactlyAtItsCursor(t *testing.T) {
	for ms := range 1000 {
		end := time.UnixMilli(1_800_000_000_000 + int64(ms))
		last := overLink(t, cdr.Record{ID: "b", End: end})
		next := overLink(t, cdr.Query{After: last.Cursor()})
		var listed []string
		for _, r := range []cdr.Record{{ID: "b", End: end}, {ID: "c", End: end}, {ID: "a", End: end.Add(-time.Millisecond)}} {
			if next.Wants(r) {
				listed = append(listed, r.ID)
			}
		}
		if got := fmt.Sprint(listed); got != "[c a]" {
			t.Fatalf("after b, which ended at %v: got %s, want [c a]", end, got)
		}
	}
}
