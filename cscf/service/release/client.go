package release

import (
	"context"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

const queryTimeout = 4 * time.Second

// Client sends CallsQuery, and waits out a handover.
type Client role.Sender

// End carries out an order in the whole cluster. The result has each call once. failed are
// the groups that did not confirm it.
func (c Client) End(ctx context.Context, st *state.State, o Order) (r Result, failed []state.GroupID) {
	// The IBCF comes first, or it would try the next route of a call that an S-CSCF cancels.
	if g, ok := st.TrunkGroup(); ok {
		timeout := queryTimeout
		if deadline, ok := ctx.Deadline(); ok { // an IBCF that is down must leave time for the S-CSCFs
			timeout = time.Until(deadline) * 3 / 4
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		failed = c.ask(ctx, Query{Order: o}, &r, g.ID)
	}
	if o.Trunk == "" {
		failed = append(failed, c.ask(ctx, Query{Order: o}, &r, scscfs(st)...)...)
	}
	r.Compact()
	return r, failed
}

// Report tells the S-CSCFs of silent parties, and returns the Call-IDs of the calls that go on.
func (c Client) Report(ctx context.Context, st *state.State, silent []Silence) []string {
	var r Result
	c.ask(ctx, Query{Silent: silent}, &r, scscfs(st)...)
	return r.Kept
}

// Reconnected has the S-CSCFs end the calls that these phones have left meanwhile.
func (c Client) Reconnected(ctx context.Context, st *state.State, bindings []uint64) {
	c.ask(ctx, Query{Reconnected: bindings}, new(Result), scscfs(st)...)
}

// Audit returns those Call-IDs of which every S-CSCF says that it has no such call.
func (c Client) Audit(ctx context.Context, st *state.State, callIDs []string) (over map[string]bool) {
	var r Result
	groups, votes, over := scscfs(st), map[string]int{}, map[string]bool{}
	c.ask(ctx, Query{Audit: callIDs}, &r, groups...)
	for _, id := range r.Unknown {
		if votes[id]++; votes[id] == len(groups) {
			over[id] = true
		}
	}
	return over
}

// InCall returns those IMPIs that have a call in progress; all of them if an S-CSCF does not answer.
func (c Client) InCall(ctx context.Context, st *state.State, impis []string) []string {
	var r Result
	if failed := c.ask(ctx, Query{Users: impis}, &r, scscfs(st)...); len(failed) > 0 {
		return impis
	}
	return r.InCall
}

func scscfs(st *state.State) (groups []state.GroupID) {
	for g := range st.Groups() {
		if g.Kind == state.SCSCF {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// ask adds the results of some groups to sum.
func (c Client) ask(ctx context.Context, q Query, sum *Result, groups ...state.GroupID) (failed []state.GroupID) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	results, errs := make([]Result, len(groups)), make([]error, len(groups))
	var wg sync.WaitGroup
	for i, g := range groups {
		wg.Go(func() { results[i], errs[i] = role.Ask(ctx, role.Sender(c).To(g), CallsQuery, q) })
	}
	wg.Wait()
	for i, r := range results {
		if errs[i] != nil {
			failed = append(failed, groups[i])
		}
		sum.Add(r)
	}
	return failed
}
