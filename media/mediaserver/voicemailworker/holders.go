package voicemailworker

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

// holdersOf chooses by rendezvous hashing, so a node that comes or goes moves only its own share.
func holdersOf(key string, nodes []string) []string {
	weight := func(node string) uint64 { return xxhash.Sum64String(node + " " + key) }
	holders := make([]string, 0, service.AudioCopies+1)
	for _, node := range nodes {
		i, _ := slices.BinarySearchFunc(holders, weight(node), func(holder string, w uint64) int { return cmp.Compare(weight(holder), w) })
		holders = slices.Insert(holders, i, node)[:min(len(holders)+1, service.AudioCopies)]
	}
	return holders
}

// fileHost is the filestore.Host of a group. The active worker of the mailboxes owns every file.
type fileHost struct {
	*store
	last atomic.Pointer[audioNodes]
}

// audioNodes is service.AudioNodes for a second, at an index of the state. A sync needs it for each file.
type audioNodes struct {
	index uint64
	at    time.Time
	nodes []string
}

func (h *fileHost) nodes(st *state.State) []string {
	last := h.last.Load()
	if last == nil || last.index != st.Index() || time.Since(last.at) >= time.Second {
		last = &audioNodes{st.Index(), time.Now(), service.AudioNodes(st, service.Reporting(h.env.Host))}
		h.last.Store(last)
	}
	return last.nodes
}

func (*fileHost) Refs(records []kv.Record) []kv.Ref { return mediaserver.Blobs(records) }

func (h *fileHost) Owned(fn func(string, kv.Record)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	for key, records := range h.keys {
		if isAudio(key) && !records[0].expired(now) {
			fn(key, records[0].at(now))
		}
	}
}

func (h *fileHost) Holders(key string) (holders []string, spare string, err error) {
	st := h.env.State()
	if g, _ := st.Group(h.env.Group.ID); g.Serving != h.env.Group.Serving || !h.env.Serving() {
		return nil, "", role.ErrNotServing
	}
	return holdersOf(key, h.nodes(st)), "", nil
}

func (h *fileHost) View() filestore.View {
	st := h.env.State()
	g, _ := st.VoicemailGroup()
	self, _ := st.Worker(h.env.Group.Serving)
	nodes := h.nodes(st)
	v := filestore.View{
		Active:  g.ID == h.env.Group.ID && h.env.Serving(),
		Settled: g.Standby() == "" || g.Synced, Epoch: g.Process + g.SyncSeq,
		Nodes: nodes, Copies: min(len(nodes), service.AudioCopies),
		Pair: service.AudioNodes(st, func(state.GroupID) bool { return false }),
	}
	for w := range st.Workers() { // a node without any runs no worker process
		if w.Node != self.Node && !slices.Contains(v.Peers, w.Node) {
			v.Peers = append(v.Peers, w.Node)
		}
	}
	return v
}
