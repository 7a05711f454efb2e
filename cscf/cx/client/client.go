// Package client is the CSCF end of Cx (TS 29.228 §6): an hss.HSS that asks an outside
// HSS about the identities that no local subscriber has.
//
// It holds no connection; package gateway does. To the HSS the cluster is one S-CSCF,
// so the client routes to no other.
//
// Invariants:
//   - A question about a local subscriber is answered at once by the embedded HSS.
//   - A profile enters the cluster state, as an external subscriber, only through an SAR.
//     Secrets never do. It stays after the registration, and only a profile from the HSS takes
//     anything from it. It goes if the HSS does not know the user after an RTR.
//   - Questions in progress, and the secrets of unregistered users, are bounded.
//
// Failure modes: while the HSS is unavailable, a registered user is served from the
// stored profile, and authenticated with the secrets in this process's memory. Calls to any
// stored user are served too. Other questions fail with an error that is none of the
// decisions of package hss.
package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
)

const (
	// questionTimeout covers the failover from a silent peer, and a commit.
	questionTimeout = 8 * time.Second
	maxQuestions    = 256 // of one class, in progress
	// maxParsers bounds the User-Data in parsed form, of which a few kB can take 16 MiB.
	maxParsers = 2
)

var errBusy = errors.New("too many requests wait for the HSS")

// Config is what a Client works with.
type Config struct {
	Route      cx.Route
	ServerName string // of the cluster as an S-CSCF
	Domain     string // the realm of AKA
	Env        role.Env
	Local      *hss.Embedded
	// Exchange sends a request to the HSS and returns the answer.
	Exchange func(ctx context.Context, callID string, request *diameter.Message) (*diameter.Message, error)
	Log      *slog.Logger
}

// Client is the HSS of one role. It is safe for concurrent use.
type Client struct {
	*hss.Embedded
	cfg     Config
	secrets secretCache

	// Slots by class, so that a flood of REGISTERs for other identities leaves room for
	// authenticated and registered users.
	strangers, users, releases chan struct{}

	parsers chan struct{} // slots, maxParsers
	warned  atomic.Int64  // the hour of the last warning about a profile
}

// New returns a Client.
func New(cfg Config) *Client {
	slots := func() chan struct{} { return make(chan struct{}, maxQuestions) }
	return &Client{Embedded: cfg.Local, cfg: cfg, strangers: slots(), users: slots(), releases: slots(), parsers: make(chan struct{}, maxParsers)}
}

// lookup returns the stored subscriber of an identity, unless that is released, and whether
// the identity is the embedded HSS's.
func (c *Client) lookup(impu string) (impi string, local bool) {
	st := c.cfg.Env.State()
	if impi, ok := st.PrivateIdentity(impu); ok && !st.Released(impi) {
		return impi, !st.External(impi)
	}
	return "", hss.IsPSI(st, impu)
}

// telURI returns the tel URI of the global number in a SIP identity, or "".
func telURI(impu string) string {
	if u, err := sipmsg.ParseURI(impu); err == nil {
		if ids := hss.Identities(u); len(ids) > 1 {
			return ids[1]
		}
	}
	return ""
}

// current reports whether the cluster state is up to date about an identity, which is a
// subscriber's or a PSI.
func (c *Client) current(impu string) bool {
	impi, local := c.lookup(impu)
	return local || impi != ""
}

// async runs a question on a goroutine of its own, if a slot is free.
func async[A any](slots chan struct{}, question func(context.Context) (A, error), reply func(A, error)) {
	select {
	case slots <- struct{}{}:
	default:
		var none A
		reply(none, errBusy)
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), questionTimeout)
		defer cancel()
		a, err := question(ctx)
		<-slots
		reply(a, err)
	}()
}

// exchange is Config.Exchange with an error for an answer that is no success.
func (c *Client) exchange(ctx context.Context, callID string, request *diameter.Message) (*diameter.Message, error) {
	answer, err := c.cfg.Exchange(ctx, callID, request)
	if err != nil {
		return nil, err
	}
	if err = cx.Err(answer); err != nil && !cx.Unavailable(err) {
		err = &hss.Refusal{Decision: err, Answer: answer.Name() + " " + answer.Result().String()}
	}
	return answer, err
}

func (c *Client) commit(cmd state.Command) error {
	done := make(chan error, 1)
	c.cfg.Env.Propose(cmd, func(r state.Result, err error) { done <- cmp.Or(r.Check(), err) })
	return <-done
}
