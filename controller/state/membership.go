package state

import (
	"net/netip"
	"slices"
)

// MembershipVersion is the first Version with PutMembership.
const MembershipVersion = 3

// Limits of a Membership.
const (
	MaxMembers = 32
	MaxVoters  = 5
	MaxRevoked = 256
)

// MemberStatus says whether a change of a member is in progress.
type MemberStatus string

// The statuses of a member. Only an active member can register its node and new workers.
const (
	MemberActive  MemberStatus = ""
	MemberJoining MemberStatus = "joining" // has not caught up with the log yet
	MemberLeaving MemberStatus = "leaving" // is deleted as soon as the state lacks its Node
)

// Member is a node that may take part in the cluster.
type Member struct {
	Name string `cbor:"n" json:"name"`
	Addr string `cbor:"a" json:"address"` // of the cluster port
	// Worker is set for a node that votes only in place of a lost or removed controller.
	Worker bool         `cbor:"w,omitempty" json:"worker,omitempty"`
	Status MemberStatus `cbor:"s,omitempty" json:"status,omitempty"`
	// Replaced is set from the revocation of a member, or a restore at other addresses, until
	// another machine joins in its place.
	Replaced bool `cbor:"p,omitempty" json:"replaced,omitempty"`
}

// Membership lists the nodes of the cluster. Its slice and map are shared, and must not be
// modified. The Raft configuration says which members vote.
type Membership struct {
	// Revision counts the changes. At 0 the state has no membership, and
	// cluster.controllers of the configuration file applies.
	Revision uint64   `cbor:"r" json:"revision"`
	Members  []Member `cbor:"m" json:"members"` // sorted by name
	Voters   int      `cbor:"v" json:"voters"`  // the desired number: 1, 3 or 5
	// Revoked refuses, by node name, the certificates issued up to a Unix time in seconds.
	Revoked map[string]int64 `cbor:"x,omitempty" json:"revoked,omitempty"`
}

// Membership returns the stored membership, which is zero before the first change.
func (s *State) Membership() Membership { return s.membership }

// Member returns the member of that name.
func (m Membership) Member(name string) (Member, bool) {
	if i := slices.IndexFunc(m.Members, func(o Member) bool { return o.Name == name }); i >= 0 {
		return m.Members[i], true
	}
	return Member{}, false
}

// Admits reports whether a node may register itself and new workers.
func (m Membership) Admits(name string) bool {
	member, ok := m.Member(name)
	return m.Revision == 0 || ok && member.Status == MemberActive
}

// Validate checks a membership that is to be stored.
func (m Membership) Validate() error {
	switch {
	case m.Revision == 0:
		return invalid("the membership has no revision")
	case len(m.Members) == 0 || len(m.Members) > MaxMembers:
		return refuse(Limit, "a cluster has 1 to %d nodes, not %d", MaxMembers, len(m.Members))
	case m.Voters%2 != 1 || m.Voters > MaxVoters:
		return invalid("a cluster has 1, 3 or 5 voters, not %d", m.Voters)
	case len(m.Revoked) > MaxRevoked:
		return refuse(Limit, "more than %d nodes are revoked", MaxRevoked)
	}
	owners := map[netip.AddrPort]string{}
	for i, member := range m.Members {
		if err := checkName("node name", member.Name); err != nil {
			return err
		}
		addr, err := netip.ParseAddrPort(member.Addr)
		addr = netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
		switch {
		case err != nil || addr.Port() == 0 || len(member.Addr) > maxName:
			return invalid("the cluster address of node %s is not an IP address and port", member.Name)
		case i > 0 && m.Members[i-1].Name >= member.Name:
			return invalid("node %s is listed twice or out of order", member.Name)
		case owners[addr] != "":
			return refuse(Conflict, "nodes %s and %s cannot both have the cluster address %s", owners[addr], member.Name, addr)
		case !slices.Contains([]MemberStatus{MemberActive, MemberJoining, MemberLeaving}, member.Status):
			return invalid("the status of node %s is unknown", member.Name)
		}
		owners[addr] = member.Name
	}
	for name := range m.Revoked {
		if checkName("node name", name) != nil {
			return invalid("a revoked node has an invalid name") // the same text in any order of the map
		}
	}
	return nil
}

// putMembership is a compare-and-set on the revision.
func (c *change) putMembership(next Membership) Result {
	if next.Revision != c.s.membership.Revision+1 {
		return refused(Conflict, "the membership was changed at the same time; try again")
	}
	for _, old := range c.s.membership.Members {
		member, stays := next.Member(old.Name)
		_, registered := c.nodes.get(old.Name)
		switch {
		case registered && !stays:
			return refused(Conflict, "node %s is still in service", old.Name)
		case !registered && stays && old.Status == MemberLeaving && member.Status != MemberLeaving:
			return refused(Conflict, "the removal of node %s can no longer be cancelled; add the node again with a new token", old.Name)
		}
	}
	c.s.membership = next
	return Result{N: 1}
}

func (b *builder) membership(m Membership) error {
	if b.c.s.Schema() < MembershipVersion {
		return invalid("snapshot version %d has no membership", b.c.s.Schema())
	}
	b.c.s.membership = m
	return m.Validate()
}
