package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"bellwether/cscf/report/cdr"
)

// Service is the name under which a worker process takes a Request.
const Service = "cdr"

const (
	chunkSize   = 128 << 10
	callTimeout = 2 * time.Second
)

// Call sends a request to the worker process of a node.
type Call func(ctx context.Context, node string, r Request) (Reply, error)

type operation int

const (
	opFiles    operation = iota + 1 // Files, the sender's if it has a From; the reply has the node's
	opAppend                        // Data to the copy that is File; the reply has the File as it is then
	opSetAside                      // the copy with the name of File
	opRead                          // at most a chunk of File, from Offset; the reply has Data
	opList                          // Query on the own files and Copies; the reply has Records and More
	opHandOver                      // all files to nodes that are up; the reply has Copied and Holders
)

// Request is an operation on a node's files. It may be repeated.
type Request struct {
	Op     operation       `cbor:"1,keyasint"`
	From   string          `cbor:"2,keyasint,omitempty"` // the node of a Replicator
	Files  map[string]File `cbor:"3,keyasint,omitempty"`
	File   File            `cbor:"4,keyasint,omitzero"`
	Offset int64           `cbor:"5,keyasint,omitempty"`
	Data   []byte          `cbor:"6,keyasint,omitempty"`
	Query  cdr.Query       `cbor:"7,keyasint,omitzero"`
	Copies []string        `cbor:"8,keyasint,omitempty"`
	Missed bool            `cbor:"9,keyasint,omitempty"`  // opFiles: only those of missed web calls
	End    int64           `cbor:"10,keyasint,omitempty"` // opRead: an offset; 0: the size of File
	Of     string          `cbor:"11,keyasint,omitempty"` // opFiles: the node of Reply.Uncompared
}

// Reply answers a Request.
type Reply struct {
	Files   map[string]File `cbor:"1,keyasint,omitempty"`
	File    File            `cbor:"2,keyasint,omitzero"`
	Data    []byte          `cbor:"3,keyasint,omitempty"`
	Records []cdr.Record    `cbor:"4,keyasint,omitempty"`
	More    bool            `cbor:"5,keyasint,omitempty"`

	Copied  bool     `cbor:"6,keyasint,omitempty"` // as in state.CallRecordStatus
	Holders []string `cbor:"7,keyasint,omitempty"`
	// Uncompared says that the node has not exchanged its list of files with Request.Of since its start.
	Uncompared bool `cbor:"8,keyasint,omitempty"`
}

// Respond answers a request of another node, or of a front.
func (r *Replicator) Respond(q Request) (reply Reply, err error) {
	switch q.Op {
	case opFiles:
		if q.From != "" {
			r.post(func() { r.listed(q.From, q.Files) })
		}
		reply.Files, err = r.Store.scan(q.Missed)
		reply.Uncompared = q.Of != "" && !r.hasCompared(q.Of)
	case opHandOver:
		reply = r.confirm()
	case opAppend:
		if r.DiskLow() {
			return reply, errors.New("its disk is nearly full")
		}
		f, err := r.Store.append(q.File, q.Data)
		if err == nil && !f.Own && f.Size == q.File.Size+int64(len(q.Data)) {
			r.post(func() { r.received(q.From, f) })
		}
		return Reply{File: f}, err
	case opSetAside:
		err = r.Store.setAside(q.File.Name)
		r.post(r.surveySoon)
	case opRead:
		f, err := r.Store.find(q.File.Name)
		if err == nil && !r.Store.beginsWith(f, q.File) {
			err = errors.New("the file was changed or removed")
		}
		if err == nil {
			reply.Data, _, err = r.Store.read(f, q.Offset, min(chunkSize, cmp.Or(q.End, q.File.Size)-q.Offset))
		}
		return reply, err
	case opList:
		reply.Records, reply.More, err = r.Store.list(q.Query, q.Copies)
	default:
		err = fmt.Errorf("unknown operation %d on call records", q.Op)
	}
	return reply, err
}

func (c Call) within(ctx context.Context, limit time.Duration, node string, r Request) (Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return c(ctx, node, r)
}

// each asks nodes in parallel, and returns the replies of those that answered.
func (c Call) each(ctx context.Context, limit time.Duration, nodes []string, request func(node string) Request) map[string]Reply {
	var mu sync.Mutex
	var wg sync.WaitGroup
	replies := map[string]Reply{}
	for _, node := range nodes {
		wg.Go(func() {
			if reply, err := c.within(ctx, limit, node, request(node)); err == nil {
				mu.Lock()
				defer mu.Unlock()
				replies[node] = reply
			}
		})
	}
	wg.Wait()
	return replies
}
