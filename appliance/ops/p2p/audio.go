package p2p

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/pn"
	"bellwether/media/mediaserver/kv"
)

// The operations of the socket for kv.Store, beside getOp and putOp.
const (
	keysOp       = "keys"
	probeOp      = "probe"
	writeAudioOp = "write-audio"
	readAudioOp  = "read-audio"
	dropAudioOp  = "delete-audio"
)

// storeRequest has the arguments of those operations.
type storeRequest struct {
	After string        `json:"after,omitempty"`
	Limit int           `json:"limit,omitempty"`
	Blob  kv.Blob       `json:"blob,omitzero"`
	Audio []byte        `json:"audio,omitempty"`
	TTL   time.Duration `json:"ttl,omitempty"`
}

func (r storeRequest) of(op string) request {
	return request{RingQuery: api.RingQuery{Op: op}, Store: r}
}

func (r storeRequest) answer(ctx context.Context, p *pn.PN, op string) (any, error) {
	switch op {
	case keysOp:
		return p.Keys(ctx, r.After, r.Limit)
	case writeAudioOp:
		return nil, p.WriteBlob(ctx, r.Blob.ID, r.Audio, r.TTL)
	case readAudioOp:
		return p.ReadBlob(ctx, r.Blob)
	case dropAudioOp:
		return nil, p.DeleteBlob(ctx, r.Blob)
	}
	return nil, p.Probe(ctx)
}

// Keys is that of kv.Store.
func (c Client) Keys(ctx context.Context, after string, limit int) ([]string, error) {
	return call[[]string](ctx, c, storeRequest{After: after, Limit: limit}.of(keysOp))
}

// Probe is that of kv.Store.
func (c Client) Probe(ctx context.Context) error { return c.do(ctx, storeRequest{}.of(probeOp)) }

// WriteBlob is that of kv.Store.
func (c Client) WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error {
	return c.do(ctx, storeRequest{Blob: kv.Blob{ID: id}, Audio: data, TTL: ttl}.of(writeAudioOp))
}

// ReadBlob is that of kv.Store.
func (c Client) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	return call[[]byte](ctx, c, storeRequest{Blob: b}.of(readAudioOp))
}

// DeleteBlob is that of kv.Store.
func (c Client) DeleteBlob(ctx context.Context, b kv.Blob) error {
	return c.do(ctx, storeRequest{Blob: b}.of(dropAudioOp))
}
