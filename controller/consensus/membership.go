package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// ErrRemoved means that this node was removed or replaced, and has to stop.
var ErrRemoved = errors.New("this node was removed from the cluster, and its certificate is revoked; to add the machine again, empty its node.data_dir and join with a new token")

// Membership returns the newest membership that this node knows. During a replay of the log
// that is newer than the membership of State.
func (c *Controller) Membership() *membership.Watcher { return c.known }

// Voters returns the names of the members with a vote, sorted.
func (c *Controller) Voters() (names []string) {
	for name, votes := range c.Members() {
		if votes {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// ChangeMembership commits a change, from any member, and returns the new membership. The
// leader then adapts the Raft configuration. The error is a *state.Error for a refusal, and
// ErrUpgradePending while a node runs an older release.
func (c *Controller) ChangeMembership(ctx context.Context, change membership.Change) (state.Membership, error) {
	if err := c.retry(ctx, c.readIndex); err != nil {
		return state.Membership{}, fmt.Errorf("change the membership: %w", err)
	}
	st, listed := c.State(), c.Members()
	m := c.membershipOf(st)
	if m.Revision == 0 { // the configuration file still names a node that release 87528a0 removed
		m.Members = slices.DeleteFunc(m.Members, func(o state.Member) bool {
			_, inRaft := listed[o.Name]
			_, registered := st.Node(o.Name)
			return !inRaft && !registered
		})
	}
	next, err := change.Apply(m)
	for _, voter := range c.Voters() {
		if err == nil && next.Revoked[voter] != m.Revoked[voter] {
			err = c.verifyWithout(ctx, voter)
		}
	}
	if err == nil {
		_, err = c.Propose(ctx, state.Command{PutMembership: &next})
	}
	return next, err
}

// verifyWithout refuses to revoke a voter unless this member leads, and the other voters
// respond as a quorum now. The revoked voter itself would help to commit its revocation.
func (c *Controller) verifyWithout(ctx context.Context, voter string) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	members := c.Members()
	members[voter], members[""] = false, true // counts, and never responds
	if c.verify(ctx, func() map[string]bool { return members }) != nil {
		return &state.Error{Code: state.Conflict, Text: fmt.Sprintf("without node %s too few voters respond for a quorum; start the nodes that are down, then try again", voter)}
	}
	return nil
}

// readIndex waits until the local state has all that the leader has applied.
func (c *Controller) readIndex(ctx context.Context, _ string) error {
	if c.leader.serving.Load() {
		return nil
	}
	return c.catchUpWithLeader(ctx)
}

func (c *Controller) membershipOf(st *state.State) state.Membership {
	return c.cfg.orInitial(st.Membership())
}

// orInitial returns m, or Config.Members if the membership has never changed.
func (cfg *Config) orInitial(m state.Membership) state.Membership {
	if m.Revision > 0 {
		return m
	}
	var controllers []state.Member
	for _, o := range cfg.Members {
		controllers = append(controllers, state.Member{Name: o.Name, Addr: o.Addr})
	}
	return membership.Initial(controllers)
}

// reconfigured reports whether the cluster state has superseded Config.Members.
func (c *Controller) reconfigured() bool { return c.known.Get().Revision > 0 }

// members lists the known members by name.
func (c *Controller) members() []Member { return MembersOf(c.known.Get()) }

// MembersOf lists the members of m as Config.Members does.
func MembersOf(m state.Membership) (members []Member) {
	for _, o := range m.Members {
		members = append(members, Member{o.Name, o.Addr})
	}
	return members
}

func (c *Controller) size() int { return len(c.known.Get().Members) }

// followMembership adopts each newer membership, from the log or from another member.
func (c *Controller) followMembership() {
	for replayed := c.replayed; ; {
		var m state.Membership
		select {
		case <-c.ctx.Done():
			return
		case m = <-c.gossip:
		case <-c.local.reconfigured:
			m = c.State().Membership()
		case <-replayed:
			// The log now overrules the saved copy, which is ahead after the restore of a backup.
			if replayed = nil; c.reconfigured() && !c.cfg.Renumbered {
				c.adopt(c.membershipOf(c.State()))
			}
		}
		if m.Revision > c.known.Get().Revision {
			c.adopt(m)
		}
	}
}

func (c *Controller) adopt(m state.Membership) {
	if _, ok := m.Member(c.cfg.Node); !ok {
		c.oust(ErrRemoved)
		return
	}
	c.cfg.Mesh.SetMembers(membership.MeshMembers(m), m.Revoked)
	c.known.Set(m)
	offer(c.reconciler.wake, struct{}{})
	if c.cfg.SaveMembership != nil {
		if err := c.cfg.SaveMembership(m); err != nil {
			c.log.Error("save the membership", "err", err)
		}
	}
}

// learn takes the membership from another member's state, so that a node that was down finds
// a leader that has joined since.
func (c *Controller) learn(from foundingMsg) {
	m := from.Membership
	if m.Revision > c.known.Get().Revision && m.Validate() == nil && !c.comparisons.differs(from.Node) && (from.History == c.history() || !c.founding.took.Load()) {
		offer(c.gossip, m)
	}
}

func (c *Controller) oust(why error) { offer(c.ousted, why) }

// offer sends v unless the channel is full.
func offer[T any](ch chan<- T, v T) {
	select {
	case ch <- v:
	default:
	}
}
