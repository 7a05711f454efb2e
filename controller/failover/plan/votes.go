package plan

import (
	"maps"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// checkLeave refuses a removal that the leader could not complete, and shows the votes afterwards.
func (m *maker) checkLeave(name string) error {
	next, err := membership.Leave(name).Apply(m.v.Membership)
	if err != nil {
		return api.Errorf(api.Conflict, "%v", err)
	}
	after := maker{v: m.v.reconciled(next)}
	_, stays := after.v.Membership.Member(name)
	if now := m.quorum(""); stays || now.Up < now.Needed {
		return m.noQuorum(name)
	}
	q := after.quorum("")
	m.p.Effects.Quorum = q
	var voters []string
	for _, o := range after.v.Membership.Members {
		switch was, is := m.v.Controllers[o.Name], after.v.Controllers[o.Name]; {
		case was && is:
			voters = append(voters, o.Name)
		case is:
			voters = append(voters, o.Name+" (promoted)")
		case was:
			m.warn("%s becomes a non-voter, so that the number of voters is odd", o.Name)
		}
	}
	m.warn("voters afterwards: %s", strings.Join(voters, ", "))
	if m.v.Leader == name {
		m.warn("%s transfers the leadership before it leaves", name)
	}
	if q.Up == q.Needed {
		m.warn("with %s up and a quorum of %d, no voter may fail until another node joins", Plural(q.Up, "voter"), q.Needed)
	}
	return nil
}

func (m *maker) noQuorum(without string) error {
	q := m.quorum(without)
	return api.Errorf(api.Conflict, "without node %s there is no quorum: %d of %d voters would be up", without, q.Up, q.Controllers).
		Advise("first start or remove the nodes that are down, or add a node")
}

// reconciled predicts the members, the votes and the leader once the leader has taken all its
// steps towards next, in which a leaving node counts as empty.
func (v View) reconciled(next state.Membership) View {
	v.Membership, v.Controllers = next, maps.Clone(v.Controllers)
	for range state.MaxMembers {
		switch step := v.leaderView().Next(); step.Action {
		case membership.Promote, membership.Demote:
			v.Controllers[step.Node] = step.Action == membership.Promote
		case membership.Transfer:
			v.Leader = step.Node
		case membership.RemoveServer:
			delete(v.Controllers, step.Node)
		case membership.FinishLeave:
			deleted, err := membership.Delete(step.Node, time.UnixMilli(v.At)).Apply(v.Membership)
			if err != nil {
				return v
			}
			v.Membership = deleted
		default:
			return v
		}
	}
	return v
}

func (v View) leaderView() membership.View {
	out := membership.View{Leader: v.Leader, Voters: v.Membership.Voters, Revision: v.Membership.Revision}
	for _, member := range v.Membership.Members {
		s := membership.Server{Member: member, Draining: v.State.Leaving(member.Name), CaughtUp: v.hasLog(member.Name)}
		s.Voter, s.Listed = v.Controllers[s.Name]
		if !v.hasLog(s.Name) {
			s.Silent = membership.LostAfter / 2 // down, and may come back
		}
		out.Servers = append(out.Servers, s)
	}
	return out
}
