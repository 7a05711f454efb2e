package plan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// takeover gives the vote, the groups and the service addresses of a cluster of two to the
// node that makes the plan. target is the other node, or "".
func (m *maker) takeover(target string) error {
	peer, err := m.lostPeer(target)
	if err != nil {
		return err
	}
	st, self := m.v.State, m.v.Self
	m.p.Request.Target, m.p.Basis["the leader"] = peer, m.v.Leader
	if m.v.Leader == "" {
		m.p.Effects.Quorum = api.Quorum{Controllers: 1, Up: 1, Needed: 1}
		m.step(Step{}, "make %s the only voter, and refuse %s until it rejoins", self, peer)
	}
	for _, w := range m.on(self) {
		if w.Mode == state.Drained {
			if err := m.mode(w, ""); err != nil {
				return err
			}
		}
	}
	for g := range st.Groups() {
		if err := m.takeGroup(g); err != nil {
			return err
		}
	}
	if b, ok := m.mailboxes(); ok && b.active.Node == peer && b.standby.Node != self {
		m.lose("the mailboxes and voice messages that only %s has", peer)
	}
	if !m.callRecordsKept(peer) {
		m.warn("some call records of %s may be missing until it rejoins", peer)
	}
	for n := range st.HeldBy(peer) {
		m.moveAddress(n, self)
	}
	if m.v.Leader != "" {
		return nil
	}
	if !membership.Waits(st) {
		m.warn("%s is off: if %s starts and cannot reach %s, it serves its old state; set that to on for the next time", membership.WaitSetting, peer, self)
	}
	if m.v.NeverLed && !m.v.Controllers[self] {
		for g := range st.Groups() {
			m.unsafe, m.exposed = append(m.unsafe, g.ID), append(m.exposed, g.ID)
		}
		m.warn("%s has not reached %s since its start: if %[2]s ran while %[1]s was off, ALL CHANGES OF THAT TIME ARE LOST, also subscribers and voice messages; if you can, start %[2]s instead", self, peer)
	}
	if m.v.NeverLed {
		m.warn("if %s has taken over before, keep it off until it can reach %s: it serves again when it starts", peer, self)
	}
	m.warn("what %s did since its last contact with %s is lost", peer, self)
	if m.p.Recovery == nil {
		m.warn("when %s is back, run 'bellwether recover' on it", peer)
	}
	m.warn("%s MUST BE OFF: if it is only cut off, both serve the same users (split brain)", peer)
	return nil
}

// lostPeer returns the node from which this one can take over.
func (m *maker) lostPeer(target string) (string, error) {
	self := m.v.Self
	peer, ok := membership.Peer(m.v.Membership, self)
	_, registered := m.v.State.Node(self)
	switch {
	case !ok:
		return "", api.Errorf(api.Conflict, "a takeover is for a cluster of two nodes, and this one has %d", len(m.v.Membership.Members)).
			Advise("see 'bellwether node failover --help', or without a quorum 'bellwether cluster recover --help'")
	case target != "" && target != peer.Name:
		return "", api.Errorf(api.Invalid, "node %s can take over only from %s, not from %.80q", self, peer.Name, target).Advise("run this on the node that is to serve")
	case m.v.Up[peer.Name] || m.v.Leader == peer.Name:
		return "", api.Errorf(api.Conflict, "node %s is up, so a takeover would leave two active nodes", peer.Name).
			Advise("use 'bellwether node drain " + peer.Name + "', or switch that machine off first")
	case m.v.Answers[peer.Name].Rejection != "":
		return "", api.Errorf(api.Conflict, "%s, so a takeover may leave two active nodes", m.v.Answers[peer.Name].Rejection).
			Advise(alarm.HandshakeAdvice + "; or switch that machine off first")
	case !registered || !m.v.Membership.Admits(self) || len(m.on(self)) == 0:
		return "", api.Errorf(api.Conflict, "node %s has no workers in service", self).Advise("start node " + peer.Name + ", or restore a backup")
	case !m.v.Workers[self]:
		return "", api.Errorf(api.Conflict, "the worker process of node %s is down", self).Advise("see this node's log, then try again")
	}
	return peer.Name, nil
}

func (m *maker) takeGroup(g state.Group) error {
	was := g
	was.Serving = cmp.Or(g.Serving, g.Last)
	switch {
	case m.isOwn(was.Serving):
	case m.isOwn(was.Standby()):
		return m.leave(g, was.Standby(), true)
	default:
		m.unsafe, m.exposed = append(m.unsafe, g.ID), append(m.exposed, g.ID)
		m.warn("%s has no copy of the group of %s (%s), which stays without service; a rejoin sets its only copy aside", m.v.Self, g.Home, g.Kind)
	}
	return nil
}

func (m *maker) isOwn(worker string) bool {
	w, _ := m.v.State.Worker(worker)
	return w.Node == m.v.Self
}

// Commands returns the steps of a takeover, for one log entry. at is in Unix ms.
func (p *Plan) Commands(at int64) (cmds []state.Command) {
	for _, a := range p.Actions {
		if s := a.Switch; s != nil {
			cmds = append(cmds, state.Command{Takeover: &state.Takeover{
				Group: s.Group, From: s.From, To: s.To, Epoch: s.Epoch, Reason: state.Operator, Forced: true, At: at,
			}})
		} else if a.Command != nil {
			cmds = append(cmds, *a.Command)
		}
	}
	return cmds
}

// warnOfTheRest says what serving alone leaves without service.
func (m *maker) warnOfTheRest() {
	var rest []string
	for g := range m.v.State.Groups() {
		if w, _ := m.v.State.Worker(g.Serving); !m.isOwn(w.ID) && !m.v.Workers[w.Node] {
			rest = append(rest, g.Home)
		}
	}
	if slices.Sort(rest); len(rest) > 0 {
		m.warn("the groups of %s and the service addresses of their nodes stay without service, also for emergency calls", strings.Join(rest, ", "))
	}
	if _, two := membership.Peer(m.v.Membership, m.v.Self); two {
		m.warn("to serve all users, run 'bellwether cluster takeover' instead")
	}
}

// voteSuccessor returns the node that gets the vote of a drained one; "" if the vote stays.
func (m *maker) voteSuccessor(node string) string {
	if m.p.Request.Kind != api.NodeDrain || !membership.MustHandOver(m.v.State, m.v.Controllers, node) {
		return ""
	}
	return m.v.leaderView().Successor(node)
}

func (m *maker) handOverVote(from, to string) {
	m.p.Basis["the leader"] = m.v.Leader
	m.p.Effects.Quorum = api.Quorum{Controllers: 1, Up: 1, Needed: 1}
	m.step(Step{HandOver: from}, "hand the vote of %s over to %s, which then leads as the only voter", from, to)
}
