package filestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
)

// overdraft is by how many bytes the messages that are being spoken may exceed the limit.
const overdraft = 128 << 20

// Host is the group of a cluster, or a PN, with its records.
type Host interface {
	kv.Records
	// Owned calls fn for the records under kv.BlobPrefix that this node owns.
	Owned(fn func(key string, r kv.Record))
	// Holders returns the nodes that keep the file of a key now, and the node
	// that would replace one of them, if any. It fails unless this node owns the key.
	Holders(key string) (holders []string, spare string, err error)
	// InMemory returns the bytes of the chunks that this node owns.
	InMemory() int64
	// Refs returns the audio to which the records of a key refer.
	Refs([]kv.Record) []kv.Ref
	View() View
}

// View is the present state of a cluster or a ring.
type View struct {
	Active  bool     // this node serves mailboxes
	Settled bool     // no node that should keep records is down or out of sync
	Peers   []string // the other nodes that may have files
	Partial bool     // Peers lacks nodes that are down
	Copies  int      // of a file
	Pair    []string // of a cluster: the nodes that have the records; they stand in for holders
	Nodes   []string // of a cluster: the holders of any file, sorted
	Alone   bool     // a PN that reaches no owner; new audio has it as its only holder
	Epoch   uint64   // changes when a holder may have been restarted or replaced
}

// sharded reports whether a cluster's nodes each hold only a part of its files.
func (v View) sharded() bool { return len(v.Nodes) > v.Copies }

func (v View) equal(w View) bool { return reflect.DeepEqual(v, w) }

// Store is the kv.Audio of a Host.
type Store struct {
	node   *Node
	host   Host
	chunks kv.Chunks
	limit  int64

	auditDue chan struct{} // capacity 1

	mu         sync.Mutex
	last       survey // by the last sync
	shortfalls int    // counts the writes that may have missed a holder
	migration  error  // why it does not proceed
	verified   verification
	total      total
}

// NewStore returns a Store for a limit in bytes; 0: as much as the disks take. Run keeps its copies.
func (n *Node) NewStore(host Host, limit int64) *Store {
	return &Store{node: n, host: host, chunks: kv.Chunks{Records: host}, limit: limit, auditDue: make(chan struct{}, 1)}
}

// Run copies, migrates and deletes the audio that this node owns, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	s.node.stores.Store(s, nil)
	defer s.node.stores.Delete(s)
	if s.host.View().sharded() {
		entries, _ := s.owned()
		s.recount(entries)
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.keepAuditing(ctx) })
	s.keepSyncing(ctx)
	wg.Wait()
}

// Usage returns the audio of a cluster or of a PN's disk, and the state of the files that this node
// owns. Copies is 0 until those are checked.
func (s *Store) Usage() api.VoicemailStorage {
	view := s.host.View()
	files, bytes := s.used(view)
	_, _, generation := s.node.dir.totals()
	room, _ := s.node.dir.room()
	if view.sharded() {
		room = room * int64(len(view.Nodes)) / int64(view.Copies)
	}
	u := api.VoicemailStorage{Files: files, InMemory: s.host.InMemory(), Limit: s.limit}
	if u.Bytes = bytes + u.InMemory; s.limit == 0 || u.Bytes+room < s.limit {
		u.Limit, u.ByDisk = u.Bytes+room, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	u.Uncopied, u.Missing, u.Lost = s.last.uncopied+s.shortfalls-s.last.shortfalls, s.last.missing, len(s.last.lost)
	if view.equal(s.last.view) && generation == s.last.generations[s.node.cfg.Self] {
		u.Copies, u.Nodes = s.last.copies, view.Nodes
	}
	if err := cmp.Or(s.last.err, s.migration); err != nil {
		u.Error = err.Error()
	}
	return u
}

// Probe implements kv.Audio.
func (s *Store) Probe(ctx context.Context) error {
	b := kv.Blob{ID: kv.NewBlobID()}
	if err := s.host.Put(ctx, keyOf(b)+kv.ProbeSuffix, kv.Record{Name: entryName, Value: []byte{0}, TTL: time.Minute}); err != nil {
		return err
	}
	holders := []string{s.node.cfg.Self} // whose disk is part of the limit
	err := s.admit(1)
	if s.limit == 0 {
		holders, err = s.holders(ctx, b)
	}
	if err != nil {
		return err
	}
	for _, node := range holders {
		r, errAsk := s.node.ask(ctx, node, about(claimOp))
		if errAsk == nil && !r.Full {
			return nil
		}
		err = cmp.Or[error](err, errAsk, refusal{node: node, full: true})
	}
	return err
}

func (s *Store) admit(more int) error {
	if _, bytes := s.used(s.host.View()); s.limit != 0 && bytes+s.host.InMemory()+int64(more) > s.limit {
		return kv.ErrFull
	}
	return nil
}

// WriteBlob implements kv.Audio. Audio with a ttl is a message that Probe has admitted.
func (s *Store) WriteBlob(ctx context.Context, id string, audio []byte, ttl time.Duration) error {
	b, view := kv.Blob{ID: id, Size: len(audio)}, s.host.View()
	if err := b.Check(); err != nil {
		return err
	}
	more := b.Size
	if ttl != 0 {
		more -= overdraft
	}
	if err := s.admit(more); err != nil && !s.node.dir.has(b) {
		if e, found, _ := s.entry(ctx, b); !found || e.Deleted { // else it is counted already
			return err
		}
	}
	stored, refusal, err := s.replicate(ctx, b, seal(b, audio))
	if len(stored) == 0 {
		return cmp.Or(err, refusal)
	}
	return s.enter(ctx, b, ttl, view, refusal == nil)
}

// enter writes the entry of a file that was replicated in a view.
func (s *Store) enter(ctx context.Context, b kv.Blob, ttl time.Duration, view View, everywhere bool) error {
	err := s.putEntry(ctx, b, entry{ttl: ttl})
	if !everywhere || !view.equal(s.host.View()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.shortfalls++
	}
	return err
}

func (s *Store) holders(ctx context.Context, b kv.Blob) ([]string, error) {
	if holders, _, err := s.host.Holders(keyOf(b)); err == nil {
		return holders, nil
	} else if s.host.View().Alone {
		return []string{s.node.cfg.Self}, nil
	}
	l, err := s.node.locate(ctx, b)
	if err == nil && len(l.Holders) == 0 {
		err = errors.New("no node keeps audio")
	}
	return l.Holders, err
}

func (s *Store) location(ctx context.Context, b kv.Blob) (l location, err error) {
	if l.Holders, l.Spare, err = s.host.Holders(keyOf(b)); err != nil {
		return l, err
	}
	e, found, err := s.entry(ctx, b)
	l.Settled, l.HasEntry, l.Deleted = s.host.View().Settled, found, e.Deleted
	return l, err
}

// ReadBlob implements kv.Audio. The error is kv.ErrIncomplete if no node that answers has the audio.
func (s *Store) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	if err := b.Check(); err != nil {
		return nil, err
	}
	if file := s.node.load(b); file != nil {
		return audioOf(file), nil
	}
	audio, err := s.chunks.ReadBlob(ctx, b)
	if err == nil {
		return audio, nil
	}
	holders, _ := s.holders(ctx, b) // without them every node is asked
	silent := map[string]error{}
	if file := s.node.find(ctx, append(holders, s.host.View().Peers...), b, silent); file != nil {
		return audioOf(file), nil
	}
	if nodes := slices.Sorted(maps.Keys(silent)); len(nodes) > 0 {
		err = fmt.Errorf("%w, and node %s, which may have a copy, does not answer", err, nodes[0])
	}
	return nil, cmp.Or(ctx.Err(), err)
}

// DeleteBlob implements kv.Audio. A node that does not answer deletes its file later.
func (s *Store) DeleteBlob(ctx context.Context, b kv.Blob) error {
	if err := b.Check(); err != nil {
		return err
	}
	chunked, err := s.chunks.Has(ctx, b)
	if chunked {
		err = s.chunks.DeleteBlob(ctx, b)
	}
	if err := s.putEntry(ctx, b, entry{Deleted: true}); err != nil {
		return err
	}
	holders, _ := s.holders(ctx, b)
	ctx, cancel := context.WithTimeout(ctx, holderTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, node := range holders {
		wg.Go(func() { _, _ = s.node.ask(ctx, node, about(deleteOp, b)) })
	}
	wg.Wait()
	return err
}
