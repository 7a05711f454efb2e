// Package membership decides how a cluster grows and shrinks. A [Change] edits the list of
// members, and [View.Next] gives the leader's next step towards that list. Both are pure;
// package consensus commits them. A [Watcher] passes the list to the parts of a process.
//
// At most one member is joining or leaving. A step changes at most one vote, and never
// leaves fewer voters up than the quorum needs. A refused change is a *state.Error.
package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"bellwether/controller/state"
)

// Change edits a private copy of the membership, or refuses.
type Change func(*state.Membership) error

// Apply returns the next revision of m.
func (change Change) Apply(m state.Membership) (state.Membership, error) {
	m.Revision++
	m.Members, m.Revoked = slices.Clone(m.Members), maps.Clone(m.Revoked)
	if err := change(&m); err != nil {
		return state.Membership{}, err
	}
	slices.SortFunc(m.Members, byName)
	return m, m.Validate()
}

// Initial is the membership of a cluster that has only its first controllers.
func Initial(controllers []state.Member) state.Membership {
	return state.Membership{Members: slices.SortedFunc(slices.Values(controllers), byName), Voters: len(controllers)}
}

func byName(a, b state.Member) int { return cmp.Compare(a.Name, b.Name) }

// Add begins the join of a new node. The same join may be repeated.
func Add(member state.Member) Change {
	member.Status = state.MemberJoining
	return func(m *state.Membership) error {
		if old, ok := m.Member(member.Name); ok {
			if old == member {
				return nil
			}
			return refuse(state.Exists, "the cluster already has a node %s, at %s; choose another name", old.Name, old.Addr)
		}
		m.Members = append(m.Members, member)
		return exclusive(m, member.Name)
	}
}

// Replace revokes a member's certificates, so that another machine can take its name and its
// workers. The new certificate must be issued in a later second than now.
func Replace(name string, now time.Time) Change {
	return edit(name, func(m *state.Membership, member *state.Member) error {
		member.Replaced = true
		revoke(m, name, now)
		return exclusive(m, name)
	})
}

// SetAddress changes the cluster address of a member, for the machine that replaces it.
func SetAddress(name, addr string) Change {
	return edit(name, func(_ *state.Membership, member *state.Member) error {
		member.Addr, member.Replaced = addr, false
		return nil
	})
}

// Leave begins the removal of a member, or cancels its join. The leader completes the
// removal once the cluster state lacks the member's Node.
func Leave(name string) Change {
	return edit(name, func(m *state.Membership, member *state.Member) error {
		if len(m.Members) == 1 {
			return refuse(state.Conflict, "%s is the only node", name)
		}
		member.Status = state.MemberLeaving
		return exclusive(m, name)
	})
}

// Activate completes a join, or cancels a removal. The third and the fifth controller raise
// the number of voters.
func Activate(name string) Change {
	return edit(name, func(m *state.Membership, member *state.Member) error {
		member.Status = state.MemberActive
		controllers := len(filter(m.Members, func(o state.Member) bool { return !o.Worker }))
		m.Voters = max(m.Voters, votersFor(controllers))
		return nil
	})
}

// Delete completes a removal, and revokes the member's certificates.
func Delete(name string, now time.Time) Change {
	return edit(name, func(m *state.Membership, _ *state.Member) error {
		m.Members = filter(m.Members, func(o state.Member) bool { return o.Name != name })
		if n := len(m.Members); n != 2 { // two of three keep their votes, so that each has every commit
			m.Voters = min(m.Voters, votersFor(n))
		}
		revoke(m, name, now)
		return nil
	})
}

// votersFor rounds a number of nodes down to 1, 3 or 5.
func votersFor(nodes int) int { return min((nodes-1)|1, state.MaxVoters) }

func edit(name string, fn func(*state.Membership, *state.Member) error) Change {
	return func(m *state.Membership) error {
		for i := range m.Members {
			if m.Members[i].Name == name {
				return fn(m, &m.Members[i])
			}
		}
		return refuse(state.NotFound, "node %s is not a member of the cluster", name)
	}
}

// exclusive refuses a change of the named member while another member changes.
func exclusive(m *state.Membership, name string) error {
	for _, o := range m.Members {
		switch {
		case o.Name == name:
		case o.Status == state.MemberJoining:
			return refuse(state.Conflict, "node %s is still joining; start that node and wait, or cancel with 'bellwether node remove %[1]s'", o.Name)
		case o.Status == state.MemberLeaving:
			return refuse(state.Conflict, "node %s is still leaving; wait, or finish with 'bellwether node remove %[1]s'", o.Name)
		}
	}
	return nil
}

// revoke drops the oldest revocation if the list is full.
func revoke(m *state.Membership, name string, now time.Time) {
	if m.Revoked == nil {
		m.Revoked = map[string]int64{}
	}
	if _, listed := m.Revoked[name]; !listed && len(m.Revoked) == state.MaxRevoked {
		delete(m.Revoked, slices.MinFunc(slices.Sorted(maps.Keys(m.Revoked)), func(a, b string) int {
			return cmp.Compare(m.Revoked[a], m.Revoked[b])
		}))
	}
	m.Revoked[name] = max(m.Revoked[name]+1, now.Unix()) // a certificate may be dated a second after the last revocation
}

func refuse(code state.Code, format string, args ...any) error {
	return &state.Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}
