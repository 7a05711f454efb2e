package p2p

import (
	"context"
	"time"

	"bellwether/controller/admin"
	"bellwether/media/mediaserver/kv"
)

type (
	recordsRequest struct {
		Key     string      `json:"key"`
		Records []kv.Record `json:"records,omitempty"`
	}
	keysRequest struct {
		After string `json:"after"`
		Limit int    `json:"limit"`
	}
	audioRequest struct {
		Blob  kv.Blob       `json:"blob"`
		Audio []byte        `json:"audio,omitempty"`
		TTL   time.Duration `json:"ttl,omitempty"`
	}
)

// The routes of kv.Store.
const (
	getRoute         route[recordsRequest, []kv.Record] = "/v1/pn/records/get"
	putRoute         route[recordsRequest, none]        = "/v1/pn/records/put"
	keysRoute        route[keysRequest, []string]       = "/v1/pn/records/keys"
	probeRoute       route[none, none]                  = "/v1/pn/audio/probe"
	writeAudioRoute  route[audioRequest, none]          = "/v1/pn/audio/write"
	readAudioRoute   route[audioRequest, []byte]        = "/v1/pn/audio/read"
	deleteAudioRoute route[audioRequest, none]          = "/v1/pn/audio/delete"
)

func storeRoutes(s kv.Store) []admin.Route {
	return []admin.Route{
		getRoute.serve(func(ctx context.Context, q recordsRequest) ([]kv.Record, error) { return s.Get(ctx, q.Key) }),
		putRoute.serve(func(ctx context.Context, q recordsRequest) (none, error) {
			return none{}, s.Put(ctx, q.Key, q.Records...)
		}),
		keysRoute.serve(func(ctx context.Context, q keysRequest) ([]string, error) { return s.Keys(ctx, q.After, q.Limit) }),
		probeRoute.serve(func(ctx context.Context, _ none) (none, error) { return none{}, s.Probe(ctx) }),
		writeAudioRoute.serve(func(ctx context.Context, q audioRequest) (none, error) {
			return none{}, s.WriteBlob(ctx, q.Blob.ID, q.Audio, q.TTL)
		}),
		readAudioRoute.serve(func(ctx context.Context, q audioRequest) ([]byte, error) { return s.ReadBlob(ctx, q.Blob) }),
		deleteAudioRoute.serve(func(ctx context.Context, q audioRequest) (none, error) {
			return none{}, s.DeleteBlob(ctx, q.Blob)
		}),
	}
}

// Get is that of kv.Store.
func (c Client) Get(ctx context.Context, key string) ([]kv.Record, error) {
	return getRoute.call(ctx, c, recordsRequest{Key: key})
}

// Put is that of kv.Store.
func (c Client) Put(ctx context.Context, key string, records ...kv.Record) error {
	return putRoute.do(ctx, c, recordsRequest{key, records})
}

// Keys is that of kv.Store.
func (c Client) Keys(ctx context.Context, after string, limit int) ([]string, error) {
	return keysRoute.call(ctx, c, keysRequest{after, limit})
}

// Probe is that of kv.Store.
func (c Client) Probe(ctx context.Context) error { return probeRoute.do(ctx, c, none{}) }

// WriteBlob is that of kv.Store.
func (c Client) WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error {
	return writeAudioRoute.do(ctx, c, audioRequest{kv.Blob{ID: id}, data, ttl})
}

// ReadBlob is that of kv.Store.
func (c Client) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	return readAudioRoute.call(ctx, c, audioRequest{Blob: b})
}

// DeleteBlob is that of kv.Store.
func (c Client) DeleteBlob(ctx context.Context, b kv.Blob) error {
	return deleteAudioRoute.do(ctx, c, audioRequest{Blob: b})
}
