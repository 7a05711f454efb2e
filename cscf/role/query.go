package role

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/state"
	"bellwether/ha"
)

// Query declares a request of type Q that a role answers with an R. Callers pass it to [Ask] or
// [AskOnce], and the role to [Handle]. It has no methods, which every importer would compile.
type Query[Q, R any] Spec

// Spec is a [Query] without its types.
type Spec struct {
	Name     string
	Encoding Encoding // zero for a new query
	// Idempotent allows [Ask] to repeat a query that may have run.
	Idempotent bool
	// MaxWait, if not 0, bounds the retries from the first failure on. It is for a query whose
	// deadline allows for a slow answer, and is too long to wait for a group that is down.
	MaxWait time.Duration
}

// None is a request or a reply without content.
type None struct{}

// Sender makes one attempt to have the worker that is now active for a group answer an encoded query.
type Sender func(ctx context.Context, g state.GroupID, query []byte) ([]byte, error)

// Target is a [Sender] that knows its group.
type Target func(ctx context.Context, query []byte) ([]byte, error)

// To returns the target for a group.
func (send Sender) To(g state.GroupID) Target {
	return func(ctx context.Context, query []byte) ([]byte, error) { return send(ctx, g, query) }
}

// DeliveryError is the failure of an attempt that met a handover or a broken link.
type DeliveryError struct {
	Err        error
	MayHaveRun bool
}

func (e DeliveryError) Error() string { return e.Err.Error() }
func (e DeliveryError) Unwrap() error { return e.Err }

// Ask returns the reply to a query. It waits out a handover or a link that reconnects, until ctx
// ends. A reply with the method "Err() error" counts as that error.
func Ask[Q, R any](ctx context.Context, to Target, q Query[Q, R], request Q) (reply R, err error) {
	err = Spec(q).Retry(ctx, func() (err error) {
		reply, err = AskOnce(ctx, to, q, request)
		return err
	})
	return reply, err
}

// AskOnce is [Ask] without the wait, for metrics and polls.
func AskOnce[Q, R any](ctx context.Context, to Target, q Query[Q, R], request Q) (reply R, err error) {
	err = Spec(q).exchange(ctx, to, &request, &reply)
	return reply, err
}

// Asker is [Ask] or [AskOnce].
type Asker[Q, R any] = func(context.Context, Target, Query[Q, R], Q) (R, error)

const retryPause = 50 * time.Millisecond

// Retry is the wait of [Ask].
func (s Spec) Retry(ctx context.Context, attempt func() error) error {
	err := attempt()
	for failed := time.Now(); s.retryable(err) && (s.MaxWait == 0 || time.Since(failed) < s.MaxWait); err = attempt() {
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
		if ctx.Err() != nil {
			break
		}
	}
	return err
}

func (s Spec) retryable(err error) bool {
	if e, ok := errors.AsType[DeliveryError](err); ok {
		return s.Idempotent || !e.MayHaveRun
	}
	return s.Idempotent && (errors.Is(err, ErrNotServing) || errors.Is(err, ha.ErrNotServing))
}

func (s Spec) exchange(ctx context.Context, to Target, request, reply any) error {
	f := s.format(request, reply)
	b, err := f.request.marshal(request)
	if err != nil {
		return fmt.Errorf("encode the query %s: %w", s.Name, err)
	}
	if b, err = to(ctx, append(append([]byte(f.prefix), b...), f.suffix...)); err != nil {
		return err
	}
	if err := f.reply.unmarshal(b, reply); err != nil {
		return fmt.Errorf("read the reply to the query %s: %w", s.Name, err)
	}
	if r, ok := reply.(interface{ Err() error }); ok {
		return r.Err()
	}
	return nil
}

// Responder is a role that answers queries.
type Responder interface {
	// Queries is called once, after the role's start.
	Queries() Handlers
}

// Handler answers one [Query].
type Handler struct {
	format
	name   string
	answer func(ctx context.Context, decode func(request any) error) (reply any, err error)
}

// Handle has fn answer a query. ctx ends when the caller gives up. fn returns [ErrNotServing] if
// it cannot answer during a handover.
func Handle[Q, R any](q Query[Q, R], fn func(ctx context.Context, request Q) (R, error)) Handler {
	return Handler{Spec(q).format((*Q)(nil), (*R)(nil)), q.Name, func(ctx context.Context, decode func(any) error) (any, error) {
		var request Q
		if err := decode(&request); err != nil {
			return nil, err
		}
		reply, err := fn(ctx, request)
		return &reply, err
	}}
}

// ErrUnknownQuery means that a role has no handler for a query.
var ErrUnknownQuery = errors.New("the query is unknown")

// Handlers are the queries that a role answers.
type Handlers []Handler

// Respond passes an encoded query to the handler with the longest matching prefix. It is a [Target].
func (all Handlers) Respond(ctx context.Context, query []byte) ([]byte, error) {
	var h *Handler
	for i := range all {
		if prefix := all[i].prefix; bytes.HasPrefix(query, []byte(prefix)) && (h == nil || len(prefix) > len(h.prefix)) {
			h = &all[i]
		}
	}
	if h == nil {
		return nil, ErrUnknownQuery
	}
	reply, err := h.answer(ctx, func(request any) error {
		if err := h.request.unmarshal(bytes.TrimSuffix(query[len(h.prefix):], []byte(h.suffix)), request); err != nil {
			return fmt.Errorf("read the query %s: %w", h.name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return h.reply.marshal(reply)
}
