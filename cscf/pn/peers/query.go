package peers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// queryTimeout is how long another PN has to reply to a query that moves no users.
const queryTimeout = 10 * time.Second

// operation is what a query asks for. The numbers are on the wire.
type operation uint8

const (
	DescribeOp operation = 1 + iota
	VirtualNodesOp
	ForgetOp // Peer
	LeaveOp  // with Force
	PromoteOp
	GetOp // Key, at its owner; with Name, the records of that name of all its holders
	PutOp // Records of Key, at its owner; with a name or a site, Body is the sender's listing of the user
	_
	TotalOp      // of the checksums of the cluster's users
	ChecksumsOp  // of a page of the users with a record Name, after Key
	ChargeOp     // Calls, at a PN of the cluster
	membersOp    // the PNs that it knows
	KeysOp       // a page of its keys with mailboxes or attendants, after Key
	AudioOp      // Audio is a request of package filestore
	serviceOp    // Body is a request for the service Name; see Handle
	SharedOp     // the same as putOp
	MergeOp      // sharedOp, and Body is a state.DialPlanChange of a record of Key
	SuccessionOp // putOp, and Body is a succession
)

// Query is what one PN asks of another. Its CBOR keys are on the wire.
type Query struct {
	ID      uint64      `cbor:"1,keyasint"`
	Op      operation   `cbor:"2,keyasint"`
	Key     string      `cbor:"3,keyasint,omitzero"`
	Records []kv.Record `cbor:"4,keyasint,omitempty"`
	Peer    chord.Peer  `cbor:"5,keyasint,omitzero"`
	Force   bool        `cbor:"6,keyasint,omitzero"`
	Calls   [][]byte    `cbor:"7,keyasint,omitempty"` // as cdr.Record.Encode writes them
	Name    string      `cbor:"8,keyasint,omitzero"`

	Audio []byte `cbor:"23,keyasint,omitempty"`
	Body  []byte `cbor:"24,keyasint,omitempty"`
	Since uint64 `cbor:"25,keyasint,omitzero"` // of the holder whose record a mergeOp changes

	from chord.Peer
}

type Reply struct {
	ID           uint64            `cbor:"1,keyasint"`
	Err          string            `cbor:"2,keyasint,omitzero"`
	Retry        bool              `cbor:"3,keyasint,omitzero"` // the key may have another owner
	PN           api.PN            `cbor:"4,keyasint,omitzero"`
	Attached     []chord.Peer      `cbor:"5,keyasint,omitempty"`
	VirtualNodes []api.VirtualNode `cbor:"6,keyasint,omitempty"`
	Records      []kv.Record       `cbor:"7,keyasint,omitempty"`
	Total        uint64            `cbor:"8,keyasint,omitzero"`
	Checksums    map[string]uint64 `cbor:"9,keyasint,omitempty"`
	Keys         []string          `cbor:"20,keyasint,omitempty"`
	Up           []chord.Peer      `cbor:"21,keyasint,omitempty"`
	Down         []chord.Peer      `cbor:"22,keyasint,omitempty"`
	Reach        LinkReport        `cbor:"40,keyasint,omitzero"`
	Audio        []byte            `cbor:"23,keyasint,omitempty"`
	Body         []byte            `cbor:"24,keyasint,omitempty"`
	Incomplete   bool              `cbor:"41,keyasint,omitzero"` // the owner may lack the records of a GetOp
}

// queries are those that wait for their replies.
type queries struct {
	mu      sync.Mutex
	waiting map[uint64]waitingQuery
}

type waitingQuery struct {
	to      chord.Peer
	replied chan Reply // capacity 1
}

// Asked returns the PN of each query that waits for its reply.
func (p *Peers) Asked() (pns []chord.Peer) {
	p.queries.mu.Lock()
	defer p.queries.mu.Unlock()
	for _, w := range p.queries.waiting {
		pns = append(pns, w.to)
	}
	return pns
}

func (qs *queries) add(id uint64, to chord.Peer) (replied <-chan Reply, remove func()) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	w := waitingQuery{to, make(chan Reply, 1)}
	qs.waiting[id] = w
	return w.replied, func() { qs.end(to, Reply{ID: id}) }
}

func (qs *queries) end(from chord.Peer, r Reply) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if w := qs.waiting[r.ID]; w.to == from {
		w.replied <- r
		delete(qs.waiting, r.ID)
	}
}

func (qs *queries) down(pn chord.Peer) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for id, w := range qs.waiting {
		if w.to == pn {
			w.replied <- Reply{Err: "the PN is down", Retry: true}
			delete(qs.waiting, id)
		}
	}
}

func (p *Peers) sendTo(to chord.Peer, kind byte, value any) {
	b, _ := cbor.Marshal(value) // its types always encode
	p.Ring.Send(to, append([]byte{kind}, b...))
}

// Query sends a query to a PN, which may be this one, and waits for the reply.
func (p *Peers) Query(ctx context.Context, to chord.Peer, q Query) (r Reply, err error) {
	if q.Op != LeaveOp && q.Op != PromoteOp {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, queryTimeout)
		defer cancel()
	}
	if q.from = p.self; to == p.self {
		r = p.reply(ctx, q)
	} else {
		q.ID = rand.Uint64()
		replied, remove := p.queries.add(q.ID, to)
		defer remove()
		p.sendTo(to, QueryPayload, q)
		select {
		case r = <-replied:
		case <-ctx.Done():
			return r, fmt.Errorf("%s does not answer: %w", to, ctx.Err())
		}
	}
	if r.Err == ErrUnsupported.Error() {
		return r, fmt.Errorf("%s: %w", to, ErrUnsupported)
	} else if r.Err != "" {
		return r, fmt.Errorf("%s: %s", to, r.Err)
	}
	return r, nil
}

func (p *Peers) ReceiveReply(from chord.Peer, b []byte) {
	var r Reply
	if Decoding.Unmarshal(b, &r) == nil {
		p.queries.end(from, r)
	}
}

func (p *Peers) ReceiveQuery(from chord.Peer, b []byte) {
	q := Query{from: from}
	if Decoding.Unmarshal(b, &q) == nil {
		p.wg.Go(func() { p.sendTo(from, ReplyPayload, p.reply(p.ctx, q)) })
	}
}

// Decoding takes the text of phones that is not UTF-8.
var Decoding, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// The first byte of a payload between PNs.
const (
	SipPayload byte = 1 + iota
	QueryPayload
	ReplyPayload
)
