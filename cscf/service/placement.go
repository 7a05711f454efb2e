package service

import (
	"slices"
	"strconv"

	"bellwether/controller/state"
)

const (
	// AudioCopies is one more than a record has: with two, any two nodes would be the only holders of some file.
	AudioCopies = 3
	// maxDraws leaves fewer than one call in 10,000 to the fallback while half of the groups take calls.
	maxDraws = 16
)

// MediaGroups returns the groups of all voicemail workers.
func MediaGroups(st *state.State) (groups []state.GroupID) {
	for g := range st.Groups() {
		if g.Kind == state.Voicemail {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// Reporting returns which groups report their load to a role.Host; all, if it cannot tell. The cluster
// state shows a group that cannot fail over as served after its node has died.
func Reporting(host any) func(state.GroupID) bool {
	if h, ok := host.(interface{ Reporting(state.GroupID) bool }); ok {
		return h.Reporting
	}
	return func(state.GroupID) bool { return true }
}

// PlaceMedia returns the voicemail group for a new call or an empty room, by a hash of its Call-ID
// or number. up, unless nil, excludes further groups. The fallback is the group with the mailboxes.
//
// Each worker gets calls in one group: that with the mailboxes if it serves it, or else its own.
// So a failover doubles no worker's share, and a group that a removal would delete runs empty.
func PlaceMedia(st *state.State, key string, up func(state.GroupID) bool) state.GroupID {
	mailboxes, _ := st.VoicemailGroup()
	for draw, drawn := 0, key; draw < maxDraws; draw, drawn = draw+1, strconv.Itoa(draw)+" "+key {
		g, _ := st.RoomGroup(drawn)
		if g.ID == mailboxes.ID || g.Serving == g.Home && g.Home != mailboxes.Serving && !st.Draining(g.ID) && (up == nil || up(g.ID)) {
			return g.ID
		}
	}
	return mailboxes.ID
}

// AudioNodes returns the nodes that store the audio of mailboxes, sorted: those of the pair with the
// mailboxes, and each whose voicemail worker is in service. A worker counts as up while it serves a
// group that is up, or is its standby in sync.
func AudioNodes(st *state.State, up func(state.GroupID) bool) (nodes []string) {
	mailboxes, _ := st.VoicemailGroup()
	for g := range st.Groups() {
		if g.Kind != state.Voicemail || g.ID != mailboxes.ID && !up(g.ID) {
			continue
		}
		workers := []string{g.Serving}
		if g.Synced {
			workers = append(workers, g.Standby())
		}
		for _, id := range workers {
			if w, ok := st.Worker(id); ok && (g.ID == mailboxes.ID || w.Mode != state.Drained && !st.Leaving(w.Node)) {
				nodes = append(nodes, w.Node)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
