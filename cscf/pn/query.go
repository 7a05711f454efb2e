package pn

import (
	"context"
	"errors"
	"fmt"
	"math"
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
	describeOp operation = 1 + iota
	virtualNodesOp
	forgetOp // Peer
	leaveOp  // with Force
	promoteOp
	getOp        // Key, at its owner
	putOp        // Records of Key, at its owner
	_            // version 0.2.0 sends it, and ignores the reply
	totalOp      // of the checksums of the cluster's users
	checksumsOp  // of a page of the users with a record Name, after Key
	chargeOp     // Calls, at a PN of the cluster
	membersOp    // the PNs that it knows
	keysOp       // a page of its keys with mailboxes or attendants, after Key
	audioOp      // Audio is a request of package filestore
	serviceOp    // Body is a request for the service Name; see Handle
	sharedOp     // the same as putOp
	mergeOp      // sharedOp, and Body is a state.DialPlanChange of a record of Key
	successionOp // putOp, and Body is a succession
)

// query is what one PN asks of another. Its CBOR keys are on the wire.
type query struct {
	ID      uint64      `cbor:"1,keyasint"`
	Op      operation   `cbor:"2,keyasint"`
	Key     string      `cbor:"3,keyasint,omitzero"`
	Records []kv.Record `cbor:"4,keyasint,omitempty"`
	Peer    chord.Peer  `cbor:"5,keyasint,omitzero"`
	Force   bool        `cbor:"6,keyasint,omitzero"`
	Calls   [][]byte    `cbor:"7,keyasint,omitempty"` // as cdr.Record.Encode writes them
	Name    string      `cbor:"8,keyasint,omitzero"`

	// Version 0.2.0 sends a boolean with the key 20.
	Audio []byte `cbor:"23,keyasint,omitempty"`
	Body  []byte `cbor:"24,keyasint,omitempty"`
	Since uint64 `cbor:"25,keyasint,omitzero"` // of the holder whose record a mergeOp changes

	from chord.Peer
}

type reply struct {
	ID           uint64            `cbor:"1,keyasint"`
	Err          string            `cbor:"2,keyasint,omitzero"`
	Retry        bool              `cbor:"3,keyasint,omitzero"` // the key may have another owner
	PN           api.PN            `cbor:"4,keyasint,omitzero"`
	Attached     []chord.Peer      `cbor:"5,keyasint,omitempty"`
	VirtualNodes []api.VirtualNode `cbor:"6,keyasint,omitempty"`
	Records      []kv.Record       `cbor:"7,keyasint,omitempty"`
	Total        uint64            `cbor:"8,keyasint,omitzero"`
	Checksums    checksums         `cbor:"9,keyasint,omitempty"`
	Keys         []string          `cbor:"20,keyasint,omitempty"`
	Up           []chord.Peer      `cbor:"21,keyasint,omitempty"`
	Down         []chord.Peer      `cbor:"22,keyasint,omitempty"`
	Reach        linkReport        `cbor:"40,keyasint,omitzero"`
	Audio        []byte            `cbor:"23,keyasint,omitempty"`
	Body         []byte            `cbor:"24,keyasint,omitempty"`
}

// queries are those that wait for their replies.
type queries struct {
	mu      sync.Mutex
	waiting map[uint64]waitingQuery
}

type waitingQuery struct {
	to      chord.Peer
	replied chan reply // capacity 1
}

func (qs *queries) add(id uint64, to chord.Peer) (replied <-chan reply, remove func()) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	w := waitingQuery{to, make(chan reply, 1)}
	qs.waiting[id] = w
	return w.replied, func() { qs.end(to, reply{ID: id}) }
}

func (qs *queries) end(from chord.Peer, r reply) {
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
			w.replied <- reply{Err: "the PN is down", Retry: true}
			delete(qs.waiting, id)
		}
	}
}

func (p *PN) sendTo(to chord.Peer, kind byte, value any) {
	b, _ := cbor.Marshal(value) // its types always encode
	p.ring.Send(to, append([]byte{kind}, b...))
}

// ask sends a query to a PN, which may be this one, and waits for the reply.
func (p *PN) ask(ctx context.Context, to chord.Peer, q query) (r reply, err error) {
	if q.Op != leaveOp && q.Op != promoteOp {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, queryTimeout)
		defer cancel()
	}
	if q.from = p.self; to == p.self {
		r = p.answer(ctx, q)
	} else {
		q.ID = rand.Uint64()
		replied, remove := p.queries.add(q.ID, to)
		defer remove()
		p.sendTo(to, queryPayload, q)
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

// askOwner sends a query to the owner of its key, and returns the lookup, too.
func (p *PN) askOwner(ctx context.Context, q query) (reply, chord.Result, error) {
	<-p.entered
	for deadline := time.Now().Add(queryTimeout); ; { // audio reaches a new owner later than users do
		if p.servesAlone(q.Key) {
			r, err := p.ask(ctx, p.self, q)
			if !r.Retry || !sleep(ctx, retryDelay) {
				return r, chord.Result{Owner: chord.VNode{Peer: p.self}}, err
			}
		}
		lookup := make(chan chord.Result, 1)
		p.ring.Lookup(q.Key, func(r chord.Result) { lookup <- r })
		var found chord.Result
		select {
		case found = <-lookup:
		case <-ctx.Done():
			found.Err = ctx.Err()
		}
		if found.Err != nil {
			return reply{}, found, fmt.Errorf("find the owner of %s: %w", q.Key, found.Err)
		}
		r, err := p.ask(ctx, found.Owner.Peer, q)
		if !r.Retry || time.Now().After(deadline) || !sleep(ctx, retryDelay) {
			return r, found, err
		}
	}
}

// sleep reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func (p *PN) receiveReply(from chord.Peer, b []byte) {
	var r reply
	if decoding.Unmarshal(b, &r) == nil {
		p.queries.end(from, r)
	}
}

func (p *PN) receiveQuery(from chord.Peer, b []byte) {
	q := query{from: from}
	if decoding.Unmarshal(b, &q) == nil {
		p.wg.Go(func() { p.sendTo(from, replyPayload, p.answer(p.ctx, q)) })
	}
}

// answer carries a query out. It may block.
func (p *PN) answer(ctx context.Context, q query) reply {
	r := reply{ID: q.ID}
	var err error
	switch q.Op {
	case describeOp:
		r.PN, r.Attached = p.describe()
		r.Reach = p.reach()
		r.Up, _, _ = p.ring.Members()
	case virtualNodesOp:
		r.VirtualNodes = p.virtualNodes()
	case forgetOp:
		p.ring.Forget(q.Peer)
	case leaveOp:
		err = p.beginLeaving(ctx, q.Force)
	case promoteOp:
		err = p.ring.Promote(ctx)
	case getOp:
		r.PN.SIP = p.public
		r.Records, err = p.get(q.Key)
	case putOp, sharedOp:
		err = p.put(ctx, q.Key, q.Records)
	case mergeOp:
		err = p.merge(ctx, q)
	case successionOp:
		err = p.answerSuccession(ctx, q)
	case totalOp:
		r.Total = p.ownChecksums(clusterPasswordName, "", math.MaxInt).total()
	case checksumsOp:
		r.Checksums = p.ownChecksums(q.Name, q.Key, auditPage)
	case membersOp:
		r.Up, r.Down, r.Attached = p.ring.Members()
	case audioOp:
		r.Audio, err = p.audio.node.Answer(ctx, q.Audio)
	case keysOp:
		r.Keys = p.ownKeys(q.Key)
	case chargeOp:
		err = p.charge(ctx, q.Calls)
	case serviceOp:
		r.Body, err = p.answerService(ctx, q)
	default:
		err = ErrUnsupported
	}
	if err != nil {
		r.Err, r.Retry = err.Error(), errors.Is(err, chord.ErrNotOwner)
	}
	return r
}
