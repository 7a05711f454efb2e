package voicemailworker

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/report/storage"
	"bellwether/cscf/role"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

// filesVersion is the first schema whose nodes keep audio in files.
const filesVersion = 4

// newFiles returns the audio files of a worker process, which belong to no group.
func newFiles(n role.Node, dir string) *filestore.Node {
	return filestore.NewNode(filestore.Config{
		Self: n.Name, Dir: filestore.OpenDir(n.Machine, dir), Log: n.Log, Ask: n.Ask,
		Owner: func(context.Context, string) (string, error) {
			st := n.State()
			g, ok := st.VoicemailGroup()
			if st.ClusterID() == "" || ok && g.Serving == "" {
				return "", role.ErrNotServing
			}
			return st.ActiveNode(g.ID), nil
		},
	})
}

// useFiles keeps the audio in a node's files until ctx ends. It precedes the store's first use.
func (s *store) useFiles(ctx context.Context, node *filestore.Node) {
	if node == nil { // the role runs outside a worker process
		return
	}
	worker, _ := s.env.State().Worker(s.env.Group.Serving)
	s.files = node.NewStore(pair{s, worker.Node}, s.maxAudio)
	s.Audio = s.files
	go s.files.Run(ctx)
}

// Storage returns the use of the store.
func (s *store) Storage() api.VoicemailStorage {
	if s.files == nil {
		return api.VoicemailStorage{Bytes: s.InMemory(), InMemory: s.InMemory(), Limit: s.maxAudio}
	}
	return s.mailer.Report(s.files.Usage())
}

// report is role.Stats.Storage.
func (s *store) report() *storage.Usage {
	if g, _ := s.env.State().VoicemailGroup(); g.ID != s.env.Group.ID {
		return nil
	}
	return new(storage.Usage(s.Storage()))
}

// pair is the filestore.Host of a group: the active worker owns every file, and a standby that is
// in sync holds it too.
type pair struct {
	*store
	node string
}

func (pair) Refs(records []kv.Record) []kv.Ref { return mediaserver.Blobs(records) }

func (p pair) Owned(fn func(string, kv.Record)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for key, records := range p.keys {
		if isAudio(key) && !records[0].expired(now) {
			fn(key, records[0].at(now))
		}
	}
}

// standby returns the group, and the node of its standby if that is in sync.
func (p pair) standby(st *state.State) (state.Group, string) {
	g, _ := st.Group(p.env.Group.ID)
	if w, _ := st.Worker(g.Standby()); g.Synced && w.Node != p.node {
		return g, w.Node
	}
	return g, ""
}

func (p pair) Holders(string) (holders []string, spare string, err error) {
	g, standby := p.standby(p.env.State())
	if g.Serving != p.env.Group.Serving || !p.env.Serving() {
		return nil, "", role.ErrNotServing
	}
	if holders = []string{p.node}; standby != "" {
		holders = append(holders, standby)
	}
	return holders, "", nil
}

func (p pair) View() filestore.View {
	st := p.env.State()
	mailboxes, _ := st.VoicemailGroup()
	g, standby := p.standby(st)
	v := filestore.View{
		Active: mailboxes.ID == g.ID && p.env.Serving(), Upgraded: st.Schema() >= filesVersion,
		Settled: g.Standby() == "" || g.Synced, Copies: 1, Standby: standby, Epoch: g.Process + g.SyncSeq,
	}
	if standby != "" {
		v.Copies++
	}
	for w := range st.Workers() { // a node without any runs no worker process
		if w.Node != p.node && !slices.Contains(v.Peers, w.Node) {
			v.Peers = append(v.Peers, w.Node)
		}
	}
	return v
}
