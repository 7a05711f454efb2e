// Package pnadmin answers the admin API at a PN: the status and the alarms of its ring,
// subscribers, calls, the dial plan, voicemail, backups and metrics.
//
// It does not speak HTTP (package admin does), and keeps nothing of the ring but the last
// report of each PN. A route that a ring lacks fails with api.Unsupported, and says so.
//
// The status never waits for a PN that does not answer. What needs every PN, such as an
// export or a backup, fails or says that it is incomplete.
package pnadmin

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"runtime"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn"
)

// Config describes the PN of a Source.
type Config struct {
	Self    string // its address in the ring
	Domain  string
	Dir     string
	Version string // of the program
	Log     *slog.Logger
}

// Source is the admin.Source of a PN. Its own methods replace those of lacking.
type Source struct {
	lacking
	pn     *pn.PN
	cfg    Config
	survey survey
}

var _ admin.Source = (*Source)(nil)

// New returns the Source of a running PN.
func New(p *pn.PN, cfg Config) *Source { return &Source{pn: p, cfg: cfg, survey: newSurvey()} }

// Run keeps the status up to date until ctx ends.
func (s *Source) Run(ctx context.Context) { s.survey.run(ctx, s.surveyRing) }

// Access is that of admin.Source.
func (*Source) Access(ctx context.Context) (api.Access, error) {
	return api.Access{Who: admin.Caller(ctx), Role: admin.Role(ctx)}, nil
}

// Version is that of admin.Source.
func (s *Source) Version(context.Context) (api.Version, error) {
	return api.Version{Version: s.cfg.Version, Go: runtime.Version(), Node: s.cfg.Self, Schema: state.Version}, nil
}

// AskRing is that of admin.Source.
func (s *Source) AskRing(ctx context.Context, q api.RingQuery) (json.RawMessage, error) {
	result, err := q.Ask(ctx, s.pn)
	if err != nil {
		return nil, api.Errorf(api.Conflict, "%v", err)
	}
	return json.Marshal(result)
}

// unavailable gives a code to an error of the ring.
func unavailable(err error) error {
	if _, coded := errors.AsType[*api.Error](err); coded || err == nil {
		return err
	}
	if errors.Is(err, pn.ErrNoUser) {
		return api.Errorf(api.Invalid, "%v", err)
	}
	return api.Errorf(api.Unavailable, "%v", err).Advise("see 'bellwether status', then try again")
}
