package p2p

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/pn"
	"bellwether/media/mediaserver/kv"
)

// maxBootstrap is how many PNs a token names.
const maxBootstrap = 5

// listenAdmin opens the directory's socket, which only its owner may use. The caller has
// the journal's lock, so a socket that is there is stale.
func listenAdmin(dir string) (net.Listener, error) {
	name := filepath.Join(dir, socketFile)
	_ = os.Remove(name)
	l, err := net.Listen("unix", name)
	if err != nil {
		return nil, fmt.Errorf("open the PN's socket, whose path may have 107 bytes: %w", err)
	}
	if err := os.Chmod(name, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// request is the body of each call on the socket.
type request struct {
	api.RingQuery
	Password string       `json:"password,omitempty"`
	Key      string       `json:"key,omitempty"`
	Records  []kv.Record  `json:"records,omitempty"`
	Store    storeRequest `json:"store,omitzero"`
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
	case tokenOp:
		ring, err := p.Ring(ctx)
		return token(s, ring), err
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

// token returns a token that names super nodes that are up, this PN first.
func token(s Settings, ring api.Ring) string {
	var bootstrap []string
	for _, m := range ring.PNs {
		if m.Tier == api.SuperNode && m.Address == ring.Self {
			bootstrap = slices.Insert(bootstrap, 0, m.Address)
		} else if m.Tier == api.SuperNode {
			bootstrap = append(bootstrap, m.Address)
		}
	}
	return s.Ring.Token(strings.Join(bootstrap[:min(len(bootstrap), maxBootstrap)], " "))
}

// serveAdmin serves until ctx ends, or until the PN has left the ring.
func serveAdmin(ctx context.Context, l net.Listener, p *pn.PN, s Settings) {
	server := &http.Server{ReadTimeout: 10 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, hr *http.Request) {
		var r request
		var result any
		err := json.NewDecoder(io.LimitReader(hr.Body, 2*kv.MaxBlob)).Decode(&r)
		if err == nil {
			result, err = answer(hr.Context(), p, s, r)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
		} else {
			_ = json.NewEncoder(w).Encode(result) // the command has ended
		}
	})}
	go func() { _ = server.Serve(l) }()
	select {
	case <-ctx.Done():
	case <-p.Left():
	}
	grace, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_, _ = server.Shutdown(grace), server.Close()
}
