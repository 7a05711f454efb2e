package api

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// PageDefault is how many entries a page has where no limit is given.
const PageDefault = 100

// Sort is the column by which a list is ordered, as the command line names it, the
// least first; with "-" before it the greatest is the first one.
type Sort string

// The columns that lists can be ordered by.
var (
	CallColumns       = []string{"call-id", "from", "to", "state", "started", "workers"}
	UserColumns       = []string{"identity", "impi", "p-cscf", "s-cscf"}
	SubscriberColumns = []string{"impi", "secret", "identities"}
)

// Column returns the column, and whether the greatest is first.
func (s Sort) Column() (name string, down bool) {
	name, down = strings.CutPrefix(string(s), "-")
	return name, down
}

// Reverse is the same column in the other direction.
func (s Sort) Reverse() Sort {
	if column, down := s.Column(); down {
		return Sort(column)
	}
	return "-" + s
}

// check wants one of some columns, or none.
func (s Sort) check(columns []string) error {
	if name, _ := s.Column(); s == "" || slices.Contains(columns, name) {
		return nil
	}
	last := len(columns) - 1
	return Errorf(Invalid, "the list cannot be sorted by %q", s).
		Advise("write " + strings.Join(columns[:last], ", ") + " or " + columns[last] + ", with a leading - to reverse the order")
}

// CallQuery says which of the calls in progress are wanted. Its zero value asks
// for the oldest ones.
type CallQuery struct {
	Match  string // a part of the Call-ID, or of the identity of either party; case does not matter
	State  string // trying, ringing or confirmed
	Worker string // id of a P- or S-CSCF that serves a half of the call now
	Sort   Sort   // one of CallColumns; empty: started, the oldest first
	After  string // Next of the page before
	Limit  int    // at most MaxPage; 0: PageDefault
}

// CallList is a part of the calls in progress. A call has the place of its originating
// half where that matches, and calls with the same place come by their Call-ID. What
// begins, ends or changes its place between two pages may be missing; what stays is
// listed once. A page may have fewer calls than it may have, also where others follow.
type CallList struct {
	Calls []Call `json:"calls"`
	// Total is how many calls match on all pages, as far as the nodes that answered
	// know. It may be too low where only one of the two workers of a call finds that
	// it matches.
	Total  int    `json:"total"`
	Next   string `json:"next,omitempty"`   // pass as After to go on; empty: this was the last page
	Silent int    `json:"silent,omitempty"` // nodes that did not answer, whose calls may be missing
}

// SubscriberQuery says which part of the list of subscribers is wanted.
//
// With Match, those come first whose IMPI or public identity begins with it as it
// is written, or in lower case: these are found at once. All others are looked
// for one after the other, and so is everybody where a Sort is given with Match. A node
// looks for some milliseconds only; then the page has fewer entries than it may have,
// or none, and its Next or Prev says where to go on. Both are places between two entries: the Prev of a page passed as After asks
// for what is there now from the same place on.
type SubscriberQuery struct {
	Match  string // a part of the IMPI, the name or a public identity; case does not matter
	Sort   Sort   // one of SubscriberColumns; empty: what matches best, then impi
	After  string // Next of a page with the same Match and Sort: what follows it
	Before string // Prev of such a page: what comes before it; End: the last page
	Limit  int    // at most MaxPage; 0: PageDefault
}

// UserQuery says which part of the list of registered users is wanted, as
// SubscriberQuery does. A page holds at most Limit private identities, with an
// entry for each public identity that a phone registered; sorted by identity or p-cscf
// each entry counts by itself. The workers by which it is sorted are the homes.
type UserQuery struct {
	Match  string
	Worker string // id of a P- or S-CSCF: only users whose home it is, or whom it serves
	Sort   Sort   // one of UserColumns; empty: what matches best, then impi
	After  string
	Before string
	Limit  int
}

// End is the Before of the last page.
const End = "end"

// UserPage is a part of the list of users.
type UserPage struct {
	Users []Registration `json:"users"`
	Prev  string         `json:"prev,omitempty"` // pass as Before for what comes before; empty: the list begins here
	Next  string         `json:"next,omitempty"` // pass as After for what follows; empty: the list ends here
}

// SubscriberPage is a part of the list of subscribers.
type SubscriberPage struct {
	Subscribers []Subscriber `json:"subscribers"`
	Prev        string       `json:"prev,omitempty"` // as in UserPage
	Next        string       `json:"next,omitempty"`
}

// Calls returns a page of the calls in progress.
func (c *Client) Calls(ctx context.Context, q CallQuery) (CallList, error) {
	return get[CallList](ctx, c, PathCalls, values("match", q.Match, "state", q.State, "worker", q.Worker, "sort", string(q.Sort), "after", q.After, "limit", limit(q.Limit)))
}

// Users returns a page of those who are registered.
func (c *Client) Users(ctx context.Context, q UserQuery) (UserPage, error) {
	return get[UserPage](ctx, c, PathUsers, values("match", q.Match, "worker", q.Worker, "sort", string(q.Sort), "after", q.After, "before", q.Before, "limit", limit(q.Limit)))
}

// Subscribers returns a page of the subscribers.
func (c *Client) Subscribers(ctx context.Context, q SubscriberQuery) (SubscriberPage, error) {
	return get[SubscriberPage](ctx, c, PathSubscribers, values("match", q.Match, "sort", string(q.Sort), "after", q.After, "before", q.Before, "limit", limit(q.Limit)))
}

// ParseCallQuery reads a query as it is sent, but for After and Limit.
func ParseCallQuery(v url.Values) (CallQuery, error) {
	q := CallQuery{Match: v.Get("match"), State: v.Get("state"), Worker: v.Get("worker"), Sort: Sort(v.Get("sort"))}
	switch q.State {
	case "", "trying", "ringing", "confirmed":
	default:
		return q, Errorf(Invalid, "no call is in the state %q", q.State).Advise("write trying, ringing or confirmed")
	}
	return q, q.Sort.check(CallColumns)
}

// ParseUserQuery reads a query as it is sent, but for After and Limit.
func ParseUserQuery(v url.Values) (UserQuery, error) {
	q := UserQuery{Match: v.Get("match"), Worker: v.Get("worker"), Sort: Sort(v.Get("sort")), Before: v.Get("before")}
	return q, cmp.Or(oneWay(v), q.Sort.check(UserColumns))
}

// ParseSubscriberQuery reads a query as it is sent, but for After and Limit.
func ParseSubscriberQuery(v url.Values) (SubscriberQuery, error) {
	q := SubscriberQuery{Match: v.Get("match"), Sort: Sort(v.Get("sort")), Before: v.Get("before")}
	return q, cmp.Or(oneWay(v), q.Sort.check(SubscriberColumns))
}

func oneWay(v url.Values) error {
	if v.Get("before") != "" && v.Get("after") != "" {
		return Errorf(Invalid, "after and before are mutually exclusive").Advise("give either after or before")
	}
	return nil
}

func limit(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// values are the pairs of names and values that are not empty.
func values(pairs ...string) url.Values {
	v := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			v.Set(pairs[i], pairs[i+1])
		}
	}
	return v
}
