// Package configure exports the whole configuration of a cluster or a ring, compares it with
// another, and applies that.
//
// It reads no file of the operator's, and has no rules of its own for an object: each step is the
// change that a command makes, with its checks and its entry in the audit log.
//
// Invariants: all steps are tried on a draft of the state before the first is stored, and a plan is
// the difference between the exports of the two. No plan or error has a secret. Failure mode: an
// apply that is cut off leaves some of its steps, and the same configuration completes it.
package configure

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/profiles"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/vet"
)

// Source is the part of an admin.Source that a configuration needs, and its audit log.
type Source interface {
	admin.SubscriberSource
	AskRing(ctx context.Context, q api.RingQuery) (json.RawMessage, error)
	Media(ctx context.Context, q api.MediaQuery) (any, error)
	Settings(ctx context.Context) ([]api.Setting, error)
	Set(ctx context.Context, name, value string, was *string, within time.Duration) (api.Setting, error)
	Record(ctx context.Context, what, target, detail string)
}

// System is a cluster or a ring. It is an api.ConfigSource, and is not copied once it is used.
type System struct {
	Source
	Node string // that answers

	// Plan returns the dial plan, for one change.
	Plan func() *trunking.Admin
	// Identity is that of trunking.Admin, for any state.
	Identity func(st *state.State, name string) (string, error)
	// ParseSetting returns the value to store.
	ParseSetting func(st *state.State, s api.Setting, value string) (string, error)
	Saved        Store

	// One of these is nil.
	Cluster *Cluster
	Ring    *Ring

	applying sync.Mutex
}

// Cluster is what a ring lacks.
type Cluster struct {
	admin.WebCallSource
	// Ready refuses changes while an upgrade is not finished.
	Ready    func(context.Context) error
	Profiles func() *profiles.Admin
	// FetchUser has the outside HSS's profile of a user stored, unless it is, and returns the IMPI.
	FetchUser func(ctx context.Context, name string) (string, error)
	// CheckAgentGroup returns a group as it would be stored, and the command that stores it.
	CheckAgentGroup func(api.AgentGroup, vet.Rule) (api.AgentGroup, state.Command, error)
	StoreAgentGroup func(ctx context.Context, g api.AgentGroup, replace bool, rule vet.Rule) error

	// Exclusively runs an apply while no other node does.
	Exclusively func(ctx context.Context, apply func(context.Context) error) error
	NoteApply   func(context.Context, LastApply) error
	LastApply   func() LastApply
}

// LastApply says which node has what a rollback needs.
type LastApply struct {
	Node     string `json:"node"`
	Complete bool   `json:"complete,omitempty"`
}

// Ring is what a cluster lacks.
type Ring struct {
	// Users returns all, with their secrets.
	Users     func(context.Context) ([]RingUser, error)
	CheckUser func(api.NewSubscriber) *api.Error
	// WithPN returns some sites after a change of a PN.
	WithPN func(st *state.State, sites dialplan.Sites, pn string, s api.PNSettings) (dialplan.Sites, error)
}

// RingUser is a subscriber of a ring.
type RingUser struct {
	api.NewSubscriber
	Since     uint64 // as in state.Subscriber
	Site      string // for dialplan.Sites.SiteOf
	OfCluster bool
}

var _ api.ConfigSource = (*System)(nil)

// Config implements api.ConfigSource.
func (s *System) Config(ctx context.Context, saved bool) (api.Config, error) {
	if saved {
		last, err := s.loadSaved()
		return fold(last.Config), err
	}
	d, err := s.load(ctx)
	if err != nil {
		return api.Config{}, err
	}
	return fold(d.export().Config), nil
}

// PlanConfig implements api.ConfigSource.
func (s *System) PlanConfig(ctx context.Context, r api.ConfigRequest) (api.ConfigPlan, error) {
	t, err := s.try(ctx, r)
	if err != nil {
		return api.ConfigPlan{}, err
	}
	return t.result, nil
}

// ApplyConfig implements api.ConfigSource.
func (s *System) ApplyConfig(ctx context.Context, r api.ConfigRequest, progress func(api.ConfigProgress)) (p api.ConfigPlan, err error) {
	alone := s.applying.TryLock()
	if !alone {
		return p, api.Errorf(api.Conflict, "another configuration is being applied").Advise("wait for its end, then try again")
	}
	defer s.applying.Unlock()
	if s.Cluster == nil {
		return s.apply(ctx, r, progress)
	}
	if err := s.Cluster.Ready(ctx); err != nil {
		return p, err
	}
	err = s.Cluster.Exclusively(ctx, func(ctx context.Context) (err error) {
		p, err = s.apply(ctx, r, progress)
		return err
	})
	return p, err
}

func (s *System) apply(ctx context.Context, r api.ConfigRequest, progress func(api.ConfigProgress)) (none api.ConfigPlan, _ error) {
	t, err := s.try(ctx, r)
	switch {
	case err != nil:
		return none, err
	case r.Basis != t.result.Basis && r.Basis == "":
		return none, api.Errorf(api.Invalid, "the request has no basis").Advise("give that of its plan")
	case r.Basis != t.result.Basis:
		return none, api.Errorf(api.Conflict, "the configuration has changed since the plan was made, so nothing is applied").Advise("run the command again, for a new plan")
	case len(t.result.Changes) == 0:
		return t.result, nil
	}
	what := "config rollback"
	if !r.Rollback {
		what, err = "config apply", t.save(ctx)
	}
	if err != nil {
		return none, err
	}
	s.Record(ctx, what, s.Node, fmt.Sprint("changed objects: ", len(t.result.Changes)))
	for i, step := range t.steps {
		progress(api.ConfigProgress{Done: i, Total: len(t.steps)})
		if err = context.Cause(ctx); err == nil {
			err = step.store(ctx)
		}
		if err != nil {
			return none, api.Errorf(api.Code(api.Stopped), "stopped after %d of %d steps, at %s: %v", i, len(t.steps), step.object, err).
				Advise("repeating the command completes it")
		}
	}
	return t.result, s.closeSaved(ctx)
}

// lagTimeout is how long the dial plan may be behind a change that another worker or PN has stored.
const lagTimeout = 10 * time.Second

// await returns when the dial plan has such a change, which later steps may need. If it never has, those say so.
func (s *System) await(has func(*state.State) bool) {
	for deadline := time.Now().Add(lagTimeout); !has(s.Plan().State) && time.Now().Before(deadline); {
		time.Sleep(5 * time.Millisecond)
	}
}

// ask has the media server answer a query.
func ask[T any](ctx context.Context, s Source, q api.MediaQuery) (result T, _ error) {
	reply, err := s.Media(ctx, q)
	if typed, ok := reply.(T); ok || err != nil {
		return typed, err
	}
	encoded, err := json.Marshal(reply) // a worker's is JSON already
	return result, cmp.Or(err, json.Unmarshal(encoded, &result))
}
