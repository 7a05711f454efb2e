package filestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/media/mediaserver/kv"
)

// Config describes a Node.
type Config struct {
	Self string
	Dir  *Dir
	Log  *slog.Logger
	// Ask calls Answer at another node, perhaps more than once. It gives up within seconds.
	Ask func(ctx context.Context, node string, request []byte) ([]byte, error)
	// Owner returns the node that serves the records of a key; "" if no node keeps any.
	Owner func(ctx context.Context, key string) (string, error)
}

// Node serves a Dir to the owners of its files. It needs no records, and is safe for concurrent use.
type Node struct {
	cfg      Config
	dir      *Dir
	stores   sync.Map      // with each running *Store as a key
	sending  chan struct{} // a slot for each upload to another node
	bulk     chan struct{} // capacity 1: work is under way that leaves much garbage
	received atomic.Int64  // bytes since that was released
	refusal  atomic.Pointer[refusedUpload]
	kept     atomic.Pointer[map[kv.Blob]bool] // see Store.Keep

	mu      sync.Mutex
	uploads map[uint64]*upload
}

// NewNode returns a Node that answers. Run looks after its files.
func NewNode(cfg Config) *Node {
	return &Node{cfg: cfg, dir: cfg.Dir, sending: make(chan struct{}, maxUploads/4), bulk: make(chan struct{}, 1), uploads: map[uint64]*upload{}}
}

// operation is what a request asks for. The numbers are on the wire.
type operation uint8

const (
	claimOp  operation = 1 + iota // keep Blobs, and say which are Lacking; also Generation and Full
	sweepOp                       // delete Blobs, unless they were just written
	deleteOp                      // Blobs
	verifyOp                      // read Blobs, and say which are Lacking
	readOp                        // the Data of one of Blobs at Offset
	writeOp                       // the Data of one of Blobs at Offset, as part of an Upload
	locateOp                      // the Location of one of Blobs, at its owner
)

// request is what one node asks of another. Its CBOR keys are on the wire, as are those of reply.
type request struct {
	Op        operation `cbor:"1,keyasint"`
	Blobs     []kv.Blob `cbor:"2,keyasint,omitempty"`
	Offset    int       `cbor:"3,keyasint,omitempty"`
	Data      []byte    `cbor:"4,keyasint,omitempty"`
	Upload    uint64    `cbor:"5,keyasint,omitempty"`
	Migrating bool      `cbor:"6,keyasint,omitempty"`
}

type reply struct {
	Lacking    []kv.Blob `cbor:"1,keyasint,omitempty"`
	Data       []byte    `cbor:"2,keyasint,omitempty"`
	Generation uint64    `cbor:"3,keyasint,omitempty"`
	Full       bool      `cbor:"4,keyasint,omitempty"`
	Refused    string    `cbor:"5,keyasint,omitempty"` // why the file is not stored
	Location   location  `cbor:"6,keyasint,omitzero"`
}

// location is what an owner knows of a file.
type location struct {
	Holders  []string `cbor:"1,keyasint,omitempty"`
	Spare    string   `cbor:"2,keyasint,omitempty"`
	Settled  bool     `cbor:"3,keyasint,omitempty"`
	HasEntry bool     `cbor:"4,keyasint,omitempty"`
	Deleted  bool     `cbor:"5,keyasint,omitempty"`
}

func about(op operation, blobs ...kv.Blob) request { return request{Op: op, Blobs: blobs} }

// ask sends a request to a node, which may be this one.
func (n *Node) ask(ctx context.Context, node string, q request) (r reply, err error) {
	if node == n.cfg.Self {
		return n.answer(ctx, q)
	}
	raw, _ := cbor.Marshal(q) // its types always encode
	if raw, err = n.cfg.Ask(ctx, node, raw); err == nil {
		err = cbor.Unmarshal(raw, &r)
	}
	if err != nil {
		return reply{}, fmt.Errorf("node %s does not answer: %w", node, err)
	}
	return r, nil
}

// Answer answers Config.Ask of another node.
func (n *Node) Answer(ctx context.Context, raw []byte) ([]byte, error) {
	var q request
	if err := cbor.Unmarshal(raw, &q); err != nil {
		return nil, fmt.Errorf("decode a request for audio: %w", err)
	}
	r, err := n.answer(ctx, q)
	if err != nil {
		return nil, err
	}
	return cbor.Marshal(r)
}

func (q request) check() error {
	for _, b := range q.Blobs {
		if err := b.Check(); err != nil {
			return err
		}
	}
	switch {
	case q.Op < claimOp || q.Op > locateOp:
		return errors.New("the request for audio is from a later version")
	case q.Op >= readOp && (len(q.Blobs) != 1 || q.Offset < 0 || q.Offset > fileSize(q.Blobs[0])-len(q.Data)):
		return errors.New("the request names no part of one audio file")
	}
	return nil
}

func (n *Node) answer(ctx context.Context, q request) (r reply, err error) {
	if err := q.check(); err != nil {
		return r, err
	}
	switch q.Op {
	case claimOp:
		room, _ := n.dir.room()
		_, _, r.Generation = n.dir.totals()
		r.Full = room == 0
		for _, b := range q.Blobs {
			if n.dir.checked(b, true); !n.dir.has(b) {
				r.Lacking = append(r.Lacking, b)
			}
		}
	case sweepOp:
		for _, b := range q.Blobs {
			n.dir.remove(b, fresh)
		}
	case deleteOp:
		for _, b := range q.Blobs {
			n.dir.remove(b, 0)
		}
	case verifyOp:
		r.Lacking = slices.DeleteFunc(slices.Clone(q.Blobs), func(b kv.Blob) bool { return n.load(b) != nil })
		if q.Migrating {
			signal(n.bulk)
		}
	case readOp:
		r.Data = n.piece(q.Blobs[0], q.Offset)
	case writeOp:
		return n.receive(q)
	case locateOp:
		for key := range n.stores.Range {
			if s := key.(*Store); s.host.View().Active {
				r.Location, err = s.location(ctx, q.Blobs[0])
				return r, err
			}
		}
		err = errors.New("the mailboxes are not served here")
	}
	return r, err
}

// load returns a file of this node, or nil. It logs a damage once.
func (n *Node) load(b kv.Blob) []byte {
	had := n.dir.has(b)
	file, err := n.dir.load(b)
	if err == nil {
		return file
	}
	if had && !errors.Is(err, fs.ErrNotExist) {
		n.cfg.Log.Warn("an audio file is damaged; looking for another copy", "file", n.dir.pathOf(b), "err", err)
	}
	return nil
}

func (n *Node) locate(ctx context.Context, b kv.Blob) (location, error) {
	owner, err := n.cfg.Owner(ctx, keyOf(b))
	if err != nil || owner == "" {
		return location{Settled: true}, err
	}
	r, err := n.ask(ctx, owner, about(locateOp, b))
	return r.Location, err
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// sleep reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// pace leaves disks and links idle for about as long as a step of bulk work has taken.
func pace(ctx context.Context, began time.Time) bool {
	return sleep(ctx, min(time.Since(began), time.Second))
}

// retry repeats an operation while owners or holders may be changing.
func retry(ctx context.Context, op func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, retryFor)
	defer cancel()
	first := op(ctx) // names the cause; the last error may be the timeout
	for err := first; err != nil; err = op(ctx) {
		if !sleep(ctx, retryEvery) {
			return first
		}
	}
	return nil
}

const (
	retryFor   = time.Minute
	retryEvery = 200 * time.Millisecond
	// fresh is for how long a file may be ahead of its entry.
	fresh = 2 * retryFor
)
