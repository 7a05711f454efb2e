package nexthop

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// ringTimeout is how long a pn worker has for its first response to an INVITE.
const ringTimeout = 2 * time.Second

// ToRing offers m, the copy of a call or a MESSAGE whose user has no phone in the cluster, to the
// ring beside it. The answer is status if there is no ring, if r has come from there, or if the
// ring does not know the user either.
func ToRing(r *transaction.Request, m *sipmsg.Message, st *state.State, sealer *token.Sealer, status int) {
	var groups []state.GroupID
	for g := range st.Groups() {
		if g.Kind == state.PN && g.Serving != "" {
			groups = append(groups, g.ID)
		}
	}
	switch {
	case len(groups) == 0 || m.Method() != "INVITE" && m.Method() != "MESSAGE":
		groups = nil
	case FromRing(m, st, sealer):
		if groups = nil; status == 604 { // as a ring answers by itself
			status = 404
		}
	}
	toGroups(r, m, groups, status)
}

// FromRing reports whether a request has come from the ring beside the cluster.
func FromRing(m *sipmsg.Message, st *state.State, sealer *token.Sealer) bool {
	for element := range m.Elements(sipmsg.ViaHeader) {
		via, _ := sipmsg.ParseVia(element)
		text, _ := token.FromBranch(via.Branch())
		t, _ := sealer.Open(text)
		if g, _ := st.Group(t.Group); g.Kind == state.PN {
			return true
		}
	}
	return false
}

// toGroups tries the next group if one is silent.
func toGroups(r *transaction.Request, m *sipmsg.Message, groups []state.GroupID, status int) {
	if r.Cancelled() {
		status, groups = 487, nil
	}
	if len(groups) == 0 {
		r.Reply(status, "", nil)
		return
	}
	next := m.Clone()
	next.Remove(sipmsg.Route)
	if m.Method() == "INVITE" {
		r.Layer().Env().After(ringTimeout, func() {
			if !r.Finished() && !r.Proceeding() {
				r.Abandon()
				toGroups(r, m, groups[1:], status)
			}
		})
	}
	r.Forward(transaction.Forward{
		Groups: [][]transaction.Target{{{Message: next, To: transaction.Peer{Group: groups[0]}}}},
		Response: func(_ *transaction.Request, _ *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
			if resp.Status() != 404 && resp.Status() != 504 {
				return transaction.Pass
			}
			r.Reply(status, "", nil)
			return transaction.Drop
		},
	})
}
