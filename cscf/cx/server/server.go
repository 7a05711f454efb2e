// Package server is the HSS end of Cx (TS 29.228 §6): it answers the CSCFs of other
// cores from the cluster state, and pushes changes of their users to them.
//
// It opens no socket and checks no peer. It does not serve the users of an
// outside HSS, and it treats a subscription as one implicit registration set.
//
// Invariants:
//   - The assigned S-CSCF is in the cluster state, so every node gives the same answer.
//   - UAR, LIR and MAR, which anybody's REGISTER can cause, change no cluster state,
//     except for a resynchronisation that a SIM has signed.
//
// Failure modes: a change that cannot be committed is answered with
// DIAMETER_UNABLE_TO_COMPLY. An RTR or PPR is repeated until it is answered.
package server

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
)

// Config is what a Server works with.
type Config struct {
	diameter.Identity
	HSS   *hss.Embedded
	State func() *state.State
	// Commit changes the cluster state; a refusal is an error.
	Commit func(context.Context, state.Command) error
	// Request sends a request through the first of the peers that is up.
	Request func(ctx context.Context, peers []string, m *diameter.Message) (*diameter.Message, error)
	// Connected lists the peers that are up at this node, in a fixed order.
	Connected func() []string
	Log       *slog.Logger
}

// Server is safe for concurrent use.
type Server struct {
	cfg           Config
	rescan        atomic.Bool // a subscription changed while its SAR was being committed
	deregistering sync.Map    // the IMPIs for which Deregister runs

	mu             sync.Mutex
	authenticating cx.Recent[string] // the S-CSCF of the last MAR, by IMPI
}

// New returns a Server.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// request is a message with the subscriber that it is about.
type request struct {
	*diameter.Message
	peer       string
	st         *state.State
	impi, impu string
	psi        bool
	wildcard   string // the wildcarded PSI that covers impu
}

// Handle answers a UAR, LIR, MAR or SAR.
func (s *Server) Handle(ctx context.Context, peer string, m *diameter.Message) *diameter.Message {
	r := request{Message: m, peer: peer, st: s.cfg.State()}
	var avps diameter.AVPs
	result := r.identify()
	switch {
	case !result.OK():
	case m.Command == diameter.UserAuthorization:
		result, avps = s.authorize(r)
	case m.Command == diameter.LocationInfo:
		result, avps = locate(r)
	case m.Command == diameter.MultimediaAuth:
		result, avps = s.authenticate(ctx, r)
	default:
		result, avps = s.assign(ctx, r)
	}
	if result.OK() && r.wildcard != "" {
		avps = append(avps, diameter.WildcardedPublicIdentity.Text(r.wildcard))
	}
	return cx.Answer(s.cfg.Identity, m, result, avps...)
}

// identify finds the subscriber: the first two steps of each procedure.
func (r *request) identify() diameter.Result {
	username := r.Text(diameter.UserName)
	r.impu, _ = hss.Identity(r.Text(diameter.PublicIdentity))
	if !r.Has(diameter.PublicIdentity) {
		if sub, ok := r.st.Subscription(username); ok {
			r.impu = sub.Identities[0].URI
		}
	}
	r.impi, _ = r.st.PrivateIdentity(r.impu)
	if r.impi == "" && (r.Command == diameter.LocationInfo || r.Command == diameter.ServerAssignment) {
		r.identifyPSI()
	}
	switch {
	case r.impi == "" || r.st.External(r.impi):
		return diameter.UserUnknown
	case username != "" && !(hss.MultimediaAuthAnswer{IMPI: r.impi}).Accepts(username):
		return diameter.IdentitiesDontMatch
	}
	return diameter.Success
}

// The values of User-Authorization-Type (TS 29.229 §6.3.24) besides REGISTRATION.
const (
	deRegistration              = 1
	registrationAndCapabilities = 2
)

// authorize answers a UAR (TS 29.228 §6.1.1.1). It demands no capabilities.
func (s *Server) authorize(r request) (diameter.Result, diameter.AVPs) {
	var refusal error
	s.cfg.HSS.UserAuthorization(hss.UserAuthorization{IMPU: r.impu}, func(_ hss.UserAuthorizationAnswer, err error) { refusal = err })
	assigned, _ := r.st.RemoteServer(r.impi)
	name := cmp.Or(s.authenticator(r.impi), assigned.Name)
	switch kind := r.Uint32(diameter.UserAuthorizationType); {
	case refusal != nil:
		return cx.Result(refusal), nil
	case kind == registrationAndCapabilities:
		return diameter.Success, nil
	case kind == deRegistration && name == "":
		return diameter.IdentityNotRegistered, nil
	case kind == deRegistration:
		return diameter.Success, diameter.AVPs{diameter.ServerName.Text(name)}
	case name == "":
		return diameter.FirstRegistration, nil
	}
	return diameter.SubsequentRegistration, diameter.AVPs{diameter.ServerName.Text(name)}
}

// locate answers an LIR (TS 29.228 §6.1.4.1).
func locate(r request) (diameter.Result, diameter.AVPs) {
	if assigned, ok := r.st.RemoteServer(r.impi); ok {
		return diameter.Success, diameter.AVPs{diameter.ServerName.Text(assigned.Name)}
	}
	if r.Has(diameter.OriginatingRequest) || hss.ServesUnregistered(r.st, r.impu) {
		return diameter.UnregisteredService, nil
	}
	return diameter.IdentityNotRegistered, nil
}

func (s *Server) authenticator(impi string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.authenticating.Get(impi, time.Now())
}

func (s *Server) setAuthenticator(impi, serverName string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.authenticating.Put(impi, serverName, time.Now())
}

// invalid is the answer to a wrong value.
func invalid(a diameter.AVP) (diameter.Result, diameter.AVPs) {
	return diameter.InvalidAVPValue, diameter.AVPs{diameter.FailedAVP.Group(a)}
}
