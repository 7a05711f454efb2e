// Package pnadmin answers the admin API at a PN: the status and the alarms of its ring,
// subscribers, calls, the dial plan, voicemail, backups and metrics.
//
// It does not speak HTTP (package admin does), and keeps nothing of the ring but the last
// report of each PN. A route that a ring lacks fails with api.Unsupported, and says so.
//
// The status waits at most 5 s for a PN that does not answer. What needs every PN, such as an
// export or a backup, fails or says that it is incomplete.
package pnadmin

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/configure"
	"bellwether/controller/machine"
	"bellwether/controller/monitor"
	"bellwether/controller/state"
	"bellwether/cscf/pn"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/service/deadend"
)

// Config describes the PN of a Source.
type Config struct {
	Self    string // its address in the ring
	Domain  string
	Dir     string
	Version string // of the program
	Log     *slog.Logger
	Machine machine.Machine
	// LastExit says how the process ended that this one replaces; "" if it replaces none.
	LastExit string
	// ExposedCA, if not nil, returns the fingerprint of a trusted CA whose key a removed PN has held, or "".
	ExposedCA func() string

	Metrics    netip.AddrPort // zero: no port is opened
	BackupHook string         // the program that copies each backup; "": none
}

// Source is the admin.Source of a PN.
type Source struct {
	pn            *pn.PN
	cfg           Config
	began         time.Time
	survey        survey
	answers       answers
	alarms        alarms
	sending       sending
	backups       *backup.Keeper
	configuration *configure.System
	numbers       *deadend.Watch
	telling       sync.WaitGroup // see tellChange

	phones atomic.Pointer[map[string]bool] // whether each PN of the last survey has any
}

var _ admin.Source = (*Source)(nil)

// New returns the Source of a running PN.
func New(p *pn.PN, cfg Config) *Source {
	s := &Source{
		pn: p, cfg: cfg, began: time.Now(), survey: newSurvey(),
		alarms: alarms{own: monitor.NewAlarmList(), ring: monitor.NewAlarmList(), acks: map[string]string{}},
	}
	s.backups, s.configuration = s.newKeeper(), s.newConfiguration()
	s.numbers = s.newNumberWatch()
	p.Peers.Handle(reportService, s.answerReport)
	p.Peers.Handle(changeService, s.receiveChange)
	return s
}

// Run keeps the status up to date, sends the alarms, makes the nightly backups and serves the metrics, until ctx ends.
func (s *Source) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer s.telling.Wait()
	wg.Go(func() { s.backups.Run(ctx) })
	wg.Go(func() { s.sendAlarms(ctx) })
	wg.Go(func() { s.numbers.Run(ctx) })
	if s.cfg.Metrics.IsValid() {
		wg.Go(func() { s.serveMetrics(ctx) })
	}
	s.survey.run(ctx, s.surveyRing)
}

// Record logs what an operator has done, since a ring has no audit log.
func (s *Source) Record(ctx context.Context, what, target, detail string) {
	s.cfg.Log.Info("audit", "who", admin.Caller(ctx), "what", what, "target", target, "detail", detail)
}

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
	q.PN = s.pn.Directory.Resolve(q.PN)
	result, err := q.Ask(ctx, s.pn.RingSource())
	if _, coded := errors.AsType[*api.Error](err); coded && q.Op == api.SetPNOp {
		return nil, err
	} else if err != nil {
		return nil, api.Errorf(api.Conflict, "%v", err)
	}
	if q.Op == api.SetPNOp {
		settings, _ := json.Marshal(q.Settings) // its types always encode
		s.Record(ctx, "pn set", q.PN, string(settings))
	}
	return json.Marshal(result)
}

func hasCode(err error, code api.Code) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Code == code
}

// unavailable gives a code to an error of the ring.
func unavailable(err error) error {
	if _, coded := errors.AsType[*api.Error](err); coded || err == nil {
		return err
	}
	if errors.Is(err, directory.ErrNoUser) {
		return api.Errorf(api.Invalid, "%v", err)
	}
	return api.Errorf(api.Unavailable, "%v", err).Advise("see 'bellwether status', then try again")
}
