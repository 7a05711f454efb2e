package callreport

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
)

// twoNodes has records in the files of two nodes.
func twoNodes(t *testing.T, records []cdr.Record) Records {
	dirs := []string{t.TempDir(), t.TempDir()}
	for n, dir := range dirs {
		var lines []byte
		for i, r := range records {
			if line, _ := json.Marshal(r); i%3 != n {
				lines = append(append(lines, line...), '\n')
			}
		}
		if err := os.WriteFile(filepath.Join(dir, time.Now().UTC().Format(time.DateOnly)+".jsonl"), lines, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Records{
		Calls: func(context.Context, api.CallQuery) (api.CallList, error) {
			return api.CallList{Calls: []api.Call{{CallID: "up", From: "out"}, {CallID: "box", From: "bob"}}}, nil
		},
		List: func(_ context.Context, q cdr.Query) ([]cdr.Record, bool, int, error) {
			a, moreA, errA := cdr.List(dirs[0], q)
			b, moreB, errB := cdr.List(dirs[1], q)
			page, cut := cdr.Merge(q, a, b)
			return page, moreA || moreB || cut, 0, cmp.Or(errA, errB)
		},
	}
}

// allPages returns the ids of the records, or each call as its legs, result and duration.
func allPages(t *testing.T, s Records, q api.CallRecordQuery) (got []string) {
	for {
		page, err := s.Page(t.Context(), q)
		if err != nil || len(page.Calls)+len(page.Records) > q.Limit {
			t.Fatalf("%+v, %v", page, err)
		}
		for _, r := range page.Records {
			got = append(got, r.ID)
		}
		for _, c := range page.Calls {
			ids := ""
			for _, r := range c.Legs {
				ids += r.ID
			}
			got = append(got, fmt.Sprint(ids, " ", c.Result(), " ", c.Duration))
		}
		if q.After = page.Next; q.After == "" {
			return got
		}
	}
}

func TestCallsAreWholeOnPagesOfEachSize(t *testing.T) {
	began := time.Now().Add(-time.Hour).Truncate(time.Second)
	var records []cdr.Record
	add := func(id, callID string, start, end time.Duration, status int, r cdr.Record) {
		r.ID, r.CallID, r.Start, r.End, r.Status = id, callID, began.Add(start*time.Second), began.Add(end*time.Second), status
		if r.Caller, r.Outcome = cmp.Or(r.Caller, r.From), cdr.Refused; status == 200 {
			r.Answer, r.Outcome, r.Duration = r.Start, cdr.Answered, float64(end-start)
		}
		r.Half = cmp.Or(r.Half, "orig")
		records = append(records, r)
	}
	in := cdr.Record{From: "out", TrunkIn: "acme"}
	add("a", `<"group">`, 0, 3, 487, cdr.Record{From: "out", TrunkIn: "acme", To: "sip:carol@x"})
	add("b", `<"group">`, 0, 60, 200, in)
	add("c", `<"group">`, 59, 900, 200, cdr.Record{From: "out", TrunkIn: "acme", Transfer: true})
	add("d", "box", 10, 20, 487, in)
	add("e", "box", 20, 30, 200, cdr.Record{From: "out", TrunkIn: "acme", AnsweredBy: cdr.Mailbox})
	add("f", "box", 12, 31, 200, cdr.Record{From: "bob"}) // a phone copies a Call-ID
	add("g", "box", 31, 32, 486, cdr.Record{From: "bob"}) // and uses it again
	add("h", "box", 100, 110, 200, in)                    // so does the provider
	add("i", "mobile", 201, 220, 487, cdr.Record{From: "alice"})
	add("j", "mobile", 200, 219, 487, cdr.Record{From: "alice", Caller: "bob", Half: "term", TrunkOut: "gsm"}) // its clock is behind
	add("k", "busy", 300, 301, 486, cdr.Record{From: "alice", TrunkOut: "gsm"})
	add("l", "wrong", 310, 311, 404, cdr.Record{From: "alice"})
	add("m", "up", 320, 321, 486, in)
	s := twoNodes(t, records)
	for want, q := range map[string]api.CallRecordQuery{
		"abc answered 900; m in progress 0; l refused 0; k refused 0; ij missed 0; h answered 10; g missed 0; f answered 19; de missed, mailbox 10": {ByCall: true},

		"ij missed 0; g missed 0; de missed, mailbox 10": {ByCall: true, Missed: true},
		"de missed, mailbox 10":                          {ByCall: true, Missed: true, Trunk: "acme"},
		"k refused 0; ij missed 0":                       {ByCall: true, Trunk: "gsm"},
		"abc answered 900":                               {ByCall: true, User: "carol"},
		"":                                               {Missed: true, Until: began.Add(5 * time.Second)},
		"i; j; g; e; d":                                  {Missed: true},
		"k; j":                                           {Trunk: "gsm"},
	} {
		for _, q.Limit = range []int{1, 2, 3, 100} {
			if got := strings.Join(allPages(t, s, q), "; "); got != want {
				t.Errorf("%+v:\ngot  %s\nwant %s", q, got, want)
			}
		}
	}
}

func TestAFloodOfOneCallIDHidesNoRecord(t *testing.T) {
	records, now := make([]cdr.Record, 1100), time.Now()
	for i := range records {
		records[i] = cdr.Record{ID: fmt.Sprint(i), CallID: "same", TrunkIn: "acme", Start: now, End: now}
	}
	got := allPages(t, twoNodes(t, records), api.CallRecordQuery{ByCall: true, Limit: 1000})
	if slices.Sort(got); len(got) != len(records) || len(slices.Compact(got)) != len(records) {
		t.Errorf("%d calls, want %d different ones", len(got), len(records))
	}
}
