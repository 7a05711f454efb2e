package overlay

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/ha"
	"bellwether/ha/chord"
)

// The keys in the store, whose values are CBOR.
const (
	storeGroup   = 0
	recordPrefix = "record/" // a chord.Change
	peersKey     = "peers"   // the peers that this one knew last
	superKey     = "super"   // true: this peer is a super node
)

const (
	// maxWrite is how many bytes are written before the store is waited for.
	maxWrite   = 2 << 20
	retryDelay = time.Second
)

// journal writes the node's changes to the store, and keeps them until that has worked.
type journal struct {
	store   ha.Store
	log     *slog.Logger
	wake    chan struct{} // capacity 1
	failing atomic.Bool   // the last write has failed

	mu      sync.Mutex
	dirty   map[string]any // by key in the store
	waiting []func(error)
	peers   []chord.Peer
}

func newJournal(store ha.Store, log *slog.Logger) *journal {
	return &journal{store: store, log: log, wake: make(chan struct{}, 1), dirty: map[string]any{}}
}

// lastRun is what the journal has of a peer's place in the ring.
type lastRun struct {
	member bool // it has entered a ring; only then are its peers or its tier stored
	super  bool
	peers  []chord.Peer // none, if all others have left
}

// load passes the stored records to restore.
func (j *journal) load(restore func(chord.Change)) (last lastRun, err error) {
	j.store.Range(storeGroup, func(r ha.Record) bool {
		var c chord.Change
		if r.Key == peersKey {
			last.member = true
			err = decoding.Unmarshal(r.Value, &last.peers)
		} else if r.Key == superKey {
			last.member = true
			err = decoding.Unmarshal(r.Value, &last.super)
		} else if strings.HasPrefix(r.Key, recordPrefix) {
			if err = decoding.Unmarshal(r.Value, &c); err == nil {
				restore(c)
			}
		}
		if err != nil {
			err = fmt.Errorf("read %.100q of the ring's journal: %w", r.Key, err)
		}
		return err == nil
	})
	return last, err
}

func (j *journal) add(changes []chord.Change) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, c := range changes {
		j.dirty[fmt.Sprintf("%s%d/%s%s", recordPrefix, len(c.Key), c.Key, c.Name)] = c
		signal(j.wake)
	}
}

func (j *journal) setPeers(peers []chord.Peer) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if slices.Sort(peers); !slices.Equal(peers, j.peers) {
		j.peers, j.dirty[peersKey] = peers, peers
		signal(j.wake)
	}
}

func (j *journal) setSuper(super bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.dirty[superKey] = super
	signal(j.wake)
}

// afterWrite calls done on another goroutine, when what was added so far is durable, or
// with the reason why it is not.
func (j *journal) afterWrite(done func(error)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.waiting = append(j.waiting, done)
	signal(j.wake)
}

// run writes until ctx ends, and then once more. Nothing may be added after that.
func (j *journal) run(ctx context.Context) {
	for last := false; !last; {
		var retry <-chan time.Time
		wake := j.wake
		if j.failing.Load() {
			retry, wake = time.After(retryDelay), nil
		}
		select {
		case <-ctx.Done():
			last = true
		case <-wake:
		case <-retry:
		}
		err := j.flush()
		if failing := j.failing.Swap(err != nil); err != nil && !failing {
			j.log.Error("the ring's records cannot be stored, so changes to them fail", "err", err)
		} else if err == nil && failing {
			j.log.Info("the ring's records are stored again")
		}
	}
}

func (j *journal) flush() error {
	j.mu.Lock()
	dirty, waiting := j.dirty, j.waiting
	j.dirty, j.waiting = map[string]any{}, nil
	j.mu.Unlock()
	err := j.write(dirty)
	if err != nil {
		j.mu.Lock()
		maps.Copy(dirty, j.dirty)
		j.dirty = dirty
		j.mu.Unlock()
	}
	for _, done := range waiting {
		done(err)
	}
	return err
}

func (j *journal) write(dirty map[string]any) (err error) {
	results, pending, size := make(chan error, len(dirty)), 0, 0
	wait := func() {
		for size = 0; pending > 0; pending-- {
			err = cmp.Or(err, <-results)
		}
	}
	durable := func(err error) { results <- err }
	for key, value := range dirty {
		pending++
		if c, ok := value.(chord.Change); ok && c.Removed {
			j.store.Delete(storeGroup, key, durable)
		} else {
			b, _ := cbor.Marshal(value) // its types always encode
			j.store.Share(storeGroup, key, b, time.Time{}, durable)
			size += len(b)
		}
		if size += len(key); size >= maxWrite {
			if wait(); err != nil {
				break
			}
		}
	}
	wait()
	return err
}
