package voicemailworker

import (
	"context"

	"bellwether/controller/api"
	"bellwether/cscf/report/storage"
	"bellwether/cscf/role"
	"bellwether/media/mediaserver/filestore"
)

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
	s.files = node.NewStore(&fileHost{store: s}, s.maxAudio)
	s.Audio = s.files
	go s.files.Run(ctx)
}

// Storage returns the use of the store.
func (s *store) Storage() api.VoicemailStorage {
	if s.files == nil {
		return api.VoicemailStorage{Bytes: s.InMemory(), InMemory: s.InMemory(), Limit: s.maxAudio}
	}
	return s.sweeper.Report(s.mailer.Report(s.files.Usage()))
}

// report is role.Stats.Storage.
func (s *store) report() *storage.Usage {
	if g, _ := s.env.State().VoicemailGroup(); g.ID != s.env.Group.ID {
		return nil
	}
	return new(storage.Usage(s.Storage()))
}
