// Package peers is how a PN asks the other PNs of its ring, and answers them: one PN, the owner
// of a key, or all. It also tells from their links which of them reach each other.
//
// Invariant: each query of another PN has its own goroutine, so an answer may block.
//
// Failure mode: a query ends with an error when its PN goes down, or after ten seconds. It may
// have been carried out all the same.
package peers

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
)

// Peers are the other PNs, as one PN sees them. The methods are safe for concurrent use.
type Peers struct {
	Ring    *overlay.Overlay // set when Entered is closed
	Entered chan struct{}
	Serving atomic.Bool // this PN serves its phones

	self   chord.Peer
	ctx    context.Context
	wg     *sync.WaitGroup
	answer func(context.Context, Query) (Reply, error)

	queries    queries
	handlers   sync.Map // of Handle, by service
	attachedTo sync.Map // the ordinary nodes of each super node; see AskOne
}

// New returns the peers of self, whose goroutines join wg and end with ctx. answer carries out
// the queries that are for no service of Handle.
func New(ctx context.Context, wg *sync.WaitGroup, self chord.Peer, answer func(context.Context, Query) (Reply, error)) *Peers {
	return &Peers{
		Entered: make(chan struct{}), self: self, ctx: ctx, wg: wg, answer: answer, queries: queries{waiting: map[uint64]waitingQuery{}},
	}
}

// Enter is called once, when the PN begins to enter the ring.
func (p *Peers) Enter(ring *overlay.Overlay) {
	p.Ring = ring
	close(p.Entered)
}

// Down ends the queries that wait for a PN.
func (p *Peers) Down(pn chord.Peer) { p.queries.down(pn) }

// reply carries a query out. It may block.
func (p *Peers) reply(ctx context.Context, q Query) (r Reply) {
	var err error
	switch q.Op {
	case membersOp:
		r.Up, r.Down, r.Attached = p.Ring.Members()
	case serviceOp:
		r.Body, err = p.answerService(ctx, q)
	default:
		r, err = p.answer(ctx, q)
	}
	r.ID = q.ID
	if err != nil {
		r.Err, r.Retry = err.Error(), errors.Is(err, chord.ErrNotOwner)
	}
	return r
}
