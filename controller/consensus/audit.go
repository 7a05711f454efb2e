package consensus

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"bellwether/controller/failover/membership"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const (
	auditPath    = "/v1/audit"
	auditTimeout = 5 * time.Second // a full audit log has about a megabyte
)

// answerAudit serves a stopped node that is about to give up its log.
func (c *Controller) answerAudit(w http.ResponseWriter, _ *http.Request) {
	entries, err := c.loggedAudit()
	answer(w, entries, err)
}

// loggedAudit returns the brief audit log after the last entry of the Raft log.
func (c *Controller) loggedAudit() ([]state.AuditEntry, error) {
	st, err := c.LoggedState()
	if err != nil {
		return nil, err
	}
	return briefAudit(st), nil
}

// briefAudit returns an audit log without its details.
func briefAudit(st *state.State) (entries []state.AuditEntry) {
	for e := range st.Audit() {
		entries = append(entries, state.AuditEntry{Seq: e.Seq, At: e.At, Who: e.Who, What: e.What, Target: fmt.Sprintf("%.80s", e.Target)})
	}
	return entries
}

// Compare returns how the state of a stopped node differs from that of a running member.
// A member of release 0.3.0 does not answer.
func Compare(ctx context.Context, m *mesh.Mesh, own *state.State, members state.Membership, node string) membership.Difference {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	all := MembersOf(members)
	i := slices.IndexFunc(all, func(o Member) bool { return o.Name == node })
	if i < 0 {
		return membership.Difference{Node: node}
	}
	var theirs []state.AuditEntry
	if served, err := askOnce(ctx, m, all[i], auditPath, nil, &theirs); err != nil || !served {
		return membership.Difference{Node: node}
	}
	ours := briefAudit(own)
	return membership.Difference{Node: node, Answers: true, Ours: membership.OnlyIn(ours, theirs), Theirs: membership.OnlyIn(theirs, ours)}
}
