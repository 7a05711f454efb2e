//go:build integration || soak

package acceptance

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// callRecords are those of all nodes of a cluster, as files.
func callRecords(t testing.TB, c *localcluster.Cluster) []cdr.Record {
	t.Helper()
	var pages [][]cdr.Record
	for _, n := range c.Nodes {
		page, _, err := cdr.List(filepath.Join(n.DataDir(), "cdr"), cdr.Query{})
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, page)
	}
	all, _ := cdr.Merge(cdr.Query{}, pages...)
	return all
}

// recorded waits until there is a record of each of n calls that were answered
// and ended, and one only of each.
func recorded(t testing.TB, c *localcluster.Cluster, n int) []cdr.Record {
	t.Helper()
	var all []cdr.Record
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		if all = callRecords(t, c); len(all) < n {
			return fmt.Sprintf("%d call records, want %d", len(all), n)
		}
		return ""
	})
	calls := map[string]cdr.Record{}
	for _, r := range all {
		if other, twice := calls[r.CallID]; twice {
			t.Errorf("two records of a call: %+v and %+v", other, r)
		}
		calls[r.CallID] = r
		if r.Outcome != cdr.Answered || r.Status != 200 || r.EndedBy == "" || r.Half != "orig" || r.Caller == "" || r.Callee == "" || r.End.Before(r.Answer) {
			t.Errorf("the record %+v", r)
		}
	}
	if len(all) != n {
		t.Errorf("%d call records, want %d", len(all), n)
	}
	eventually.Empty(t, soak.Timeout(5*time.Second), func() string { // a busy process counts as silent
		page, err := c.Nodes[len(c.Nodes)-1].Admin.CallRecords(within(t, 5*time.Second), api.CallRecordQuery{Limit: api.MaxPage})
		if err != nil || len(page.Records) != n || page.Next != "" || page.Silent != 0 {
			return fmt.Sprintf("the API lists %d call records (%d silent), %v; want %d", len(page.Records), page.Silent, err, n)
		}
		return ""
	})
	return all
}

// holding begins a call and returns what waits for its end.
func holding(t testing.TB, from *phone.Phone, user string, hold time.Duration) (wait func()) {
	t.Helper()
	done := make(chan error, 1)
	go func() {
		r, err := from.Call(within(t, hold+20*time.Second), "sip:"+user+"@"+domain, phone.CallOptions{Hold: hold})
		if err == nil && r.Status != 200 {
			err = fmt.Errorf("answered %d", r.Status)
		}
		done <- err
	}()
	return func() {
		t.Helper()
		if err := <-done; err != nil {
			t.Errorf("the call to %s that was held through it: %v", user, err)
		}
	}
}
