package p2p

import (
	"context"

	"bellwether/controller/api"
	"bellwether/cscf/pn"
	"bellwether/media/mediaserver/kv"
)

// maxBootstrap is how many PNs a token names.
const maxBootstrap = 5

// request is the body of each call on the socket.
type request struct {
	api.RingQuery
	Password string              `json:"password,omitempty"`
	Key      string              `json:"key,omitempty"`
	Records  []kv.Record         `json:"records,omitempty"`
	Store    storeRequest        `json:"store,omitzero"`
	Trust    api.RingTrustChange `json:"trust,omitzero"`
}

// The operations of the socket beside those of api.RingQuery.
const (
	domainOp = "domain"
	tokenOp  = "token"
	forgetOp = "forget"
	listOp   = "list"
	addOp    = "add"
	removeOp = "remove"
	getOp    = "get"
	putOp    = "put"
)

func answer(ctx context.Context, p *pn.PN, s Settings, r request) (any, error) {
	switch r.Op {
	case domainOp:
		return s.Ring.Domain, nil
	case tokenOp, trustOp, changeTrustOp:
		return p.Trust().(*trust).answer(ctx, r)
	case forgetOp:
		return nil, p.Forget(ctx, r.PN)
	case listOp:
		return p.Subscribers(ctx)
	case addOp:
		return p.SetPassword(ctx, r.User, r.Password)
	case removeOp:
		return p.Remove(ctx, r.User, r.Force)
	case getOp:
		return p.Get(ctx, r.Key)
	case keysOp, probeOp, writeAudioOp, readAudioOp, dropAudioOp:
		return r.Store.answer(ctx, p, r.Op)
	case putOp:
		return nil, p.Put(ctx, r.Key, r.Records...)
	}
	return r.Ask(ctx, p)
}
