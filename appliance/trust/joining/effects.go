package joining

import (
	"fmt"
	"slices"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// Effects says what the join of a node will do to the votes, and what of the inviting node's
// configuration stands in its way.
func Effects(cfg *config.Config, m state.Membership, node, role string) []string {
	lines := []string{votes(m, node, role)}
	if role == Witness {
		lines = append(lines, WitnessSecrets)
	}
	if len(m.Members) > 1 {
		return lines
	}
	switch self, own := cfg.Node.Name, cfg.Cluster.Address.Addr(); {
	case own.IsLoopback():
		lines = append(lines, loopbackAdvice("cluster.address", self, own))
	case cfg.SIP.Address.IsLoopback():
		lines = append(lines, loopbackAdvice("sip.address", self, cfg.SIP.Address))
	case cfg.SIP.Address == own:
		lines = append(lines, fmt.Sprintf("the service address of node %s is its cluster address, and cannot fail over; set sip.address to a free address, restart that node, and point its phones there", self))
	}
	return lines
}

func votes(m state.Membership, node, role string) string {
	switch member, known := m.Member(node); {
	case member.Replaced:
		return fmt.Sprintf("the machine replaces node %s, at any cluster address; the number of voters stays %d", node, m.Voters)
	case known:
		return fmt.Sprintf("node %s is already a member, so the token works only at %s while that node is down; the number of voters stays %d", node, member.Addr, m.Voters)
	}
	if i := slices.IndexFunc(m.Members, func(o state.Member) bool { return o.Status == state.MemberJoining }); i >= 0 {
		m, _ = membership.Activate(m.Members[i].Name).Apply(m) // that join comes first
	}
	// Activate changes only the new member and the number of voters.
	next := state.Membership{Voters: m.Voters, Members: append([]state.Member{{Name: node, Worker: role == pki.Worker}}, m.Members...)}
	_ = membership.Activate(node)(&next)
	switch {
	case next.Voters > m.Voters || len(m.Members) < m.Voters:
		return fmt.Sprintf("node %s will vote; the cluster then has %d voters, of which %d may fail", node, next.Voters, next.Voters/2)
	case m.Voters == 1:
		return fmt.Sprintf("node %s will not vote; until the cluster has 3 controllers it has 1 voter, which must not fail; the third may be a witness", node)
	}
	return fmt.Sprintf("node %s will not vote, except in place of a lost voter; the cluster keeps %d voters, of which %d may fail", node, m.Voters, m.Voters/2)
}
