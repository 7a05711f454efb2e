package backup

import (
	"bytes"
	"cmp"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"bellwether/appliance/trust/access"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
	"bellwether/cscf/service/saveduser"
)

// Access is what a restore does to those who had access when the backup was made. Unless
// Backup.OldCredentials is set, what has been revoked or replaced since stays so.
type Access struct {
	// Users is nil if the node has no log to compare the backup with.
	Users *api.RestoredUsers `json:"users,omitempty"`
	// Unknown says that no log of the node tells what was revoked after the backup.
	Unknown bool `json:"revocations_unknown,omitempty"`
	// Revoked and Suspended name the grants that do not return, and those that return suspended.
	Revoked   []string `json:"revoked_access,omitempty"`
	Suspended []string `json:"suspended_access,omitempty"`
	// Peers are trusted in the backup, and are not any more.
	Peers []string `json:"revoked_peers,omitempty"`
	// Nodes are members in the backup whose certificates have been revoked.
	Nodes []string `json:"revoked_nodes,omitempty"`
}

// keepRevoked returns the backup's state with the revocations that the logs of a node have.
func (b Backup) keepRevoked(to Target) (*state.State, Access) {
	var a Access
	var revoked api.RestoredUsers
	st, present := b.State, to.survey("raft")
	if !b.OldCredentials {
		later, forked := b.laterState(present, to)
		a.Unknown = later == nil
		if a.Unknown {
			st = apply(st, a.suspendGrants(st)...)
		} else {
			st = apply(st, slices.Concat(saveduser.KeepRevoked(st, later, &revoked), a.keepGrants(st, later), a.keepPeers(st, later), a.keepRevokedNodes(to, st, later))...)
		}
		// The present state descends from an earlier backup. What it lacks may have been revoked, or never known to it.
		if forked && present != nil {
			st = apply(st, slices.Concat(saveduser.KeepRevokedInFork(st, present, &revoked), a.keepGrantsOfFork(st, present), a.keepPeers(st, present), a.keepRevokedNodes(to, st, present))...)
		}
		present = cmp.Or(present, later)
	}
	if present != nil {
		a.Users = new(saveduser.Compare(st, present))
		a.Users.Locked, a.Users.Replaced = distinct(revoked.Locked), distinct(revoked.Replaced)
	}
	return st, a
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// survey returns the state in a log of the node, or nil if that cannot be read.
func (to Target) survey(name string) *state.State {
	r, err := consensus.Survey(filepath.Join(to.DataDir, name), to.Node, to.ClusterID)
	if err != nil {
		return nil
	}
	return r.State
}

// laterState returns the node's latest state that has gone on from the backup's, or nil. After the
// restore of an earlier backup, that is in a log which the restore has set aside.
// forked reports whether an operator has made a change since, in a log that has gone on from such a restore.
func (b Backup) laterState(present *state.State, to Target) (later *state.State, forked bool) {
	if b.precedes(present) {
		return present, false
	}
	forked = b.changedSince(present, to.Node)
	entries, _ := os.ReadDir(to.DataDir) // a bare machine has none
	for _, e := range slices.Backward(entries) {
		if !strings.HasPrefix(e.Name(), "raft.before-restore-") {
			continue
		}
		st := to.survey(e.Name())
		if b.precedes(st) {
			return st, forked
		}
		forked = forked || b.changedSince(st, to.Node)
	}
	return nil, forked
}

// changedSince reports whether the audit log of a state, which may be nil, has an operator's change after the backup.
func (b Backup) changedSince(st *state.State, node string) bool {
	if st == nil {
		return false
	}
	for e := range st.RecentAudit() {
		if e.At >= b.Manifest.Made.UnixMilli() && e.Who != "cluster" && e.Who != node {
			return true
		}
	}
	return false
}

// precedes reports whether a state, which may be nil, has gone on from the backup's. Indexes repeat
// after a restore, but the hashes of the audit log do not.
func (b Backup) precedes(st *state.State) bool {
	if st == nil || st.Index() < b.Manifest.Index {
		return false
	}
	for last := range b.State.RecentAudit() {
		passed := false
		for e := range st.RecentAudit() {
			if e.Seq <= last.Seq {
				return e.Hash == last.Hash
			}
			passed = true
		}
		return passed // that entry has left the log
	}
	return true
}

// keepGrants gives each person of a backup the access of a later state, which may be none.
func (a *Access) keepGrants(saved, later *state.State) (cmds []state.Command) {
	for _, g := range access.Grants(saved) {
		if now, ok := access.GrantOf(later, g.Name); ok {
			cmds = append(cmds, access.Put(now))
			continue
		}
		a.Revoked = append(a.Revoked, g.Name)
		cmds = append(cmds, access.Revoke(g.Name))
	}
	return cmds
}

// keepGrantsOfFork gives each person the access of a state of another history, and suspends one whom that lacks.
func (a *Access) keepGrantsOfFork(saved, fork *state.State) (cmds []state.Command) {
	for _, g := range access.Grants(saved) {
		if now, ok := access.GrantOf(fork, g.Name); ok {
			g = now
		} else {
			g.Suspended = true
			a.Suspended = distinct(append(a.Suspended, g.Name))
		}
		cmds = append(cmds, access.Put(g))
	}
	return cmds
}

// keepPeers trusts no peer or application server that a later state does not.
func (a *Access) keepPeers(saved, later *state.State) (cmds []state.Command) {
	var kept, ended []string
	for _, peer := range saved.ListedPeers() {
		if slices.ContainsFunc(later.TrustedPeers(), func(p netip.Prefix) bool { return p.Bits() <= peer.Bits() && p.Contains(peer.Addr()) }) {
			kept = append(kept, peer.String())
		} else {
			ended = append(ended, peer.String())
		}
	}
	if len(ended) > 0 {
		cmds = append(cmds, state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: strings.Join(kept, " ")}})
	}
	var servers []state.TrustedServer
	for _, server := range saved.TrustedServers() {
		if later.TrustedPeer(server.Addr) {
			servers = append(servers, server)
		} else {
			ended = append(ended, server.String())
		}
	}
	a.Peers = append(a.Peers, ended...)
	return append(cmds, state.SetTrustedServers(servers))
}

func (a *Access) suspendGrants(saved *state.State) (cmds []state.Command) {
	for _, g := range access.Grants(saved) {
		g.Suspended = true
		a.Suspended = append(a.Suspended, g.Name)
		cmds = append(cmds, access.Put(g))
	}
	return cmds
}

// keepRevokedNodes goes on refusing the certificates of machines that have been removed or replaced.
// The restored node keeps its own.
func (a *Access) keepRevokedNodes(to Target, saved, later *state.State) []state.Command {
	m, now := saved.Membership(), later.Membership()
	revoked := maps.Clone(now.Revoked)
	maps.DeleteFunc(revoked, func(name string, until int64) bool {
		return name == to.Node && !now.Admits(name) || until <= m.Revoked[name]
	})
	if len(revoked) == 0 {
		return nil
	}
	if m.Revision == 0 {
		m = to.Members
	}
	var names []string
	next, err := membership.Change(func(m *state.Membership) error {
		if m.Revoked == nil {
			m.Revoked = map[string]int64{}
		}
		maps.Copy(m.Revoked, revoked)
		for i, member := range m.Members {
			if successor, listed := now.Member(member.Name); revoked[member.Name] != 0 && (!listed || successor.Replaced) {
				m.Members[i].Replaced = true
				names = append(names, member.Name)
			}
		}
		return nil
	}).Apply(m)
	if err != nil {
		return nil // the state would refuse it too
	}
	a.Nodes = distinct(append(a.Nodes, names...))
	return []state.Command{{PutMembership: &next}}
}

// commentedOut returns an authorized_keys that admits nobody until an operator has gone through it.
func commentedOut(keys []byte) []byte {
	text := []byte("# From a backup. Delete the \"# \" before each key that is still valid.\n")
	for line := range bytes.Lines(keys) {
		text = append(append(text, "# "...), line...)
	}
	return text
}
