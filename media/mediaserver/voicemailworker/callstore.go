package voicemailworker

import (
	"context"
	"time"

	"bellwether/cscf/role"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

func (g *group) hasMailboxes() bool {
	holder, _ := g.env.State().VoicemailGroup()
	return holder.ID == g.env.Group.ID
}

// askMailboxes is the role.Target of the group with the mailboxes. It fails once g has stopped.
func (g *group) askMailboxes(ctx context.Context, query []byte) ([]byte, error) {
	if err := g.ctx.Err(); err != nil {
		return nil, err
	}
	holder, _ := g.env.State().VoicemailGroup()
	return g.env.Query(ctx, holder.ID, query)
}

// callStore is the kv.Store of a group's calls: its own if it has the mailboxes, or else that of
// the group that has. That can change, when a worker without any mailbox is removed.
type callStore struct {
	g     *group
	files filestore.Guest
}

func newCallStore(g *group, files *filestore.Node) *callStore {
	s := &callStore{g: g}
	s.files = files.NewGuest(s, (&fileHost{store: g.store}).View)
	return s
}

// do carries an operation out where the mailboxes are. It waits for their failover until ctx ends.
func (s *callStore) do(ctx context.Context, q storeQuery) (storeReply, error) {
	if s.g.hasMailboxes() {
		return s.g.doStore(ctx, q)
	}
	return role.Ask(ctx, s.g.askMailboxes, StoreQuery, q)
}

// Keys implements kv.Store.
func (s *callStore) Keys(ctx context.Context, after string, limit int) ([]string, error) {
	r, err := s.do(ctx, storeQuery{Op: opKeys, Key: after, Limit: limit})
	return r.Keys, err
}

// Get implements kv.Store.
func (s *callStore) Get(ctx context.Context, key string) ([]kv.Record, error) {
	r, err := s.do(ctx, storeQuery{Op: opGetOwned, Key: key})
	return r.Records, err
}

// Put implements kv.Store.
func (s *callStore) Put(ctx context.Context, key string, records ...kv.Record) error {
	_, err := s.do(ctx, storeQuery{Op: opPut, Key: key, Records: records})
	return err
}

// Probe implements kv.Store.
func (s *callStore) Probe(ctx context.Context) error {
	_, err := s.do(ctx, storeQuery{Op: opProbe})
	return err
}

// DeleteBlob implements kv.Store.
func (s *callStore) DeleteBlob(ctx context.Context, b kv.Blob) error {
	_, err := s.do(ctx, storeQuery{Op: opDeleteBlob, Ref: kv.Ref{Blob: b}})
	return err
}

// ReadBlob implements kv.Store.
func (s *callStore) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	if s.g.hasMailboxes() {
		return s.g.store.ReadBlob(ctx, b)
	}
	return s.files.ReadBlob(ctx, b)
}

// WriteBlob implements kv.Store.
func (s *callStore) WriteBlob(ctx context.Context, id string, audio []byte, ttl time.Duration) error {
	if s.g.hasMailboxes() {
		return s.g.store.WriteBlob(ctx, id, audio, ttl)
	}
	if ttl == 0 { // a greeting; a message was admitted before its beep
		if err := s.Probe(ctx); err != nil {
			return err
		}
	}
	b := kv.Blob{ID: id, Size: len(audio)}
	err := s.files.Upload(ctx, b, audio)
	if err == nil {
		_, err = s.do(ctx, storeQuery{Op: opAdoptBlob, Ref: kv.Ref{Blob: b, TTL: ttl}})
	}
	return err
}
