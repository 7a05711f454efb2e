package peers

import (
	"context"
	"errors"

	"bellwether/ha/chord"
)

// ErrUnsupported means that a PN does not know a query. Its text is on the wire.
var ErrUnsupported = errors.New("the query is from a later version")

// Handler answers a request of a PN, which may be this one. It may block.
type Handler = func(ctx context.Context, from chord.Peer, request []byte) ([]byte, error)

// Handle has fn answer what Ask sends to a service of this PN.
func (p *Peers) Handle(service string, fn Handler) { p.handlers.Store(service, fn) }

// Ask returns the reply of a PN's service, within ten seconds. Request and reply may have 1 MB each.
func (p *Peers) Ask(ctx context.Context, to chord.Peer, service string, request []byte) ([]byte, error) {
	<-p.Entered
	r, err := p.Query(ctx, to, Query{Op: serviceOp, Name: service, Body: request})
	return r.Body, err
}

func (p *Peers) answerService(ctx context.Context, q Query) ([]byte, error) {
	fn, ok := p.handlers.Load(q.Name)
	if !ok {
		return nil, ErrUnsupported
	}
	return fn.(Handler)(ctx, q.from, q.Body)
}
