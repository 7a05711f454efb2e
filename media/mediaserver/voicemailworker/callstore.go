package voicemailworker

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

// failoverPoll is how soon a query follows the mailboxes to their next worker.
const failoverPoll = 50 * time.Millisecond

func (g *group) hasMailboxes() bool {
	holder, _ := g.env.State().VoicemailGroup()
	return holder.ID == g.env.Group.ID
}

// askMailboxes queries the group with the mailboxes, and gives up when that fails over.
func (g *group) askMailboxes(ctx context.Context, query []byte) ([]byte, error) {
	asked, _ := g.env.State().VoicemailGroup()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for awaitPoll(ctx) {
			if now, _ := g.env.State().Group(asked.ID); now.Epoch != asked.Epoch {
				cancel()
			}
		}
	}()
	return g.env.Query(ctx, asked.ID, query)
}

// awaitPoll reports false if ctx ends within failoverPoll.
func awaitPoll(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(failoverPoll):
		return true
	}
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
	encoded, _ := cbor.Marshal(q) // its types always encode
	query := append([]byte(storePrefix), encoded...)
	var first error // names the cause; the last error may be the timeout
	for s.g.ctx.Err() == nil {
		r, err := RemoteStore(s.g.askMailboxes).once(ctx, query)
		if err == nil || r.Error != "" && !r.Deposed {
			return r, err
		}
		if first = cmp.Or(first, err); !awaitPoll(ctx) {
			break
		}
	}
	return storeReply{}, fmt.Errorf("ask the worker with the mailboxes: %w", cmp.Or(first, s.g.ctx.Err()))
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
