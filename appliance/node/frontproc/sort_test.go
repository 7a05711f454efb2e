package frontproc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// TestCallsAreSortedByEachColumn pages through calls whose halves are at two worker
// processes and differ in whom they name, while others begin and end.
func TestCallsAreSortedByEachColumn(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, c, groups := two(t)
		const all = 60
		began := time.Now().Add(-time.Hour).Truncate(time.Second)
		for i := range all {
			c.begin(began.Add(time.Duration(i*7%all)*time.Second), i, groups)
		}
		come := 0
		columns := map[string]func(api.Call) string{
			"call-id": func(k api.Call) string { return k.CallID }, "from": func(k api.Call) string { return k.From }, "to": func(k api.Call) string { return k.To },
			"state": func(k api.Call) string { return k.State }, "started": func(k api.Call) string { return k.Started.UTC().Format(time.RFC3339Nano) }, "workers": func(k api.Call) string { return k.POrig },
		}
		if len(columns) != len(api.CallColumns) {
			t.Errorf("the columns are %v", api.CallColumns)
		}
		for column, text := range columns {
			for _, by := range []api.Sort{api.Sort(column), api.Sort(column).Reverse()} {
				for _, limit := range []int{1, 7, api.MaxPage} {
					times := map[string]int{}
					got := n.pages(api.CallQuery{Sort: by, Limit: limit}, func(page []api.Call) {
						for _, k := range page {
							if i := numberOf(k); i%2 == 0 && i < all {
								c.end(k.CallID)
								c.begin(began.Add(time.Duration(i*7%all)*time.Second), i, groups)
							}
						}
						c.end(fmt.Sprintf("c%03d", all+come%2))
						come++
						c.begin(began, all+come%2, groups)
					})
					if _, down := by.Column(); !slices.IsSortedFunc(got, func(a, b api.Call) int {
						if down {
							a, b = b, a
						}
						return cmp.Or(cmp.Compare(text(a), text(b)), cmp.Compare(a.CallID, b.CallID))
					}) {
						t.Errorf("sorted by %s, %d a page: the order is %s", by, limit, callIDs(got))
					}
					for _, k := range got {
						times[k.CallID]++
					}
					for i := 1; i < all; i += 2 {
						if id := fmt.Sprintf("c%03d", i); times[id] != 1 {
							t.Errorf("sorted by %s, %d a page: call %s, which stays, is listed %d times", by, limit, id, times[id])
						}
					}
				}
			}
		}
		// Only the half of who is called has that text.
		if got := n.pages(api.CallQuery{Match: "v01", Sort: "-workers", Limit: 3}, nil); len(got) != 10 {
			t.Errorf("found are %s", callIDs(got))
		}
	})
}

func numberOf(k api.Call) (i int) {
	fmt.Sscanf(k.CallID, "c%d", &i)
	return i
}

func TestUsersAndSubscribersAreSortedByEachColumn(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, _, groups := two(t)
		w := n.local()
		w.hello("n1")
		n.add(subscriber("alice", "tel:+4930111"), subscriber("bob"), subscriber("carol"), subscriber("dave"))
		for user, at := range map[string][2]int{"alice": {1, 0}, "bob": {0, 1}, "carol": {1, 1}} { // P and S
			for _, a := range []state.Assign{
				{Kind: state.PCSCF, User: "sip:" + user + "@ims.test", Hint: groups[at[0]][state.PCSCF]},
				{Kind: state.SCSCF, User: user + "@ims.test", Hint: groups[at[1]][state.SCSCF]},
			} {
				if r := w.propose(state.Command{Assign: &a}); r.Err != nil {
					t.Fatal(r.Err)
				}
			}
		}
		for by, want := range map[api.Sort]string{
			"": "alice bob carol", "impi": "alice bob carol", "-identity": "carol bob alice", "p-cscf": "bob alice carol", "-p-cscf": "carol alice bob", "s-cscf": "alice bob carol", "-s-cscf": "carol bob alice",
		} {
			var got []string
			for q := (api.UserQuery{Sort: by, Limit: 1}); ; {
				page, err := n.admin.Users(t.Context(), q)
				if err != nil {
					t.Fatal(err)
				}
				for _, u := range page.Users {
					got = append(got, strings.TrimSuffix(u.IMPI, "@ims.test"))
				}
				if q.After = page.Next; q.After == "" {
					break
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("users sorted by %q are %v, want %s", by, got, want)
			}
		}
		for by, want := range map[api.Sort]string{"-impi": "dave", "identities": "alice", "-identities": "dave", "secret": "alice"} {
			page, err := n.admin.Subscribers(t.Context(), api.SubscriberQuery{Sort: by, Limit: 1})
			if err != nil || len(page.Subscribers) != 1 || page.Subscribers[0].IMPI != want+"@ims.test" {
				t.Errorf("subscribers sorted by %q begin with %+v, %v; want %s", by, page.Subscribers, err, want)
			}
		}
	})
}
