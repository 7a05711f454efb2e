// Package backend answers the admin API: it reads the cluster state, asks worker
// processes and fronts, and turns an operator's changes into commands and plans,
// each with an entry in the audit log.
//
// It does not speak HTTP to operators (package admin does) and does not touch
// the machine: backups, profiles, remote access and reloading are added by the
// front process.
//
// Any controller may be asked; plans, settings and upgrades are forwarded to the
// leader. An answer counts the processes that did not reply, and a change whose
// outcome is unknown is reported as unknown.
package backend

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/configure"
	"bellwether/controller/backend/missed"
	"bellwether/controller/consensus"
	"bellwether/controller/coordinator"
	"bellwether/controller/front"
	"bellwether/controller/front/guard"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor"
	"bellwether/cscf/service/deadend"
)

// Config is what a Backend uses.
type Config struct {
	Node        string
	Version     string
	TLS         bool     // phones can use SIP over TLS
	Domain      string   // the SIP home domain
	Aliases     []string // see home.Network
	Controller  *consensus.Controller
	Front       *front.Front
	Guard       *guard.Guard
	Hub         *hub.Hub
	Coordinator *coordinator.Coordinator
	Monitor     *monitor.Monitor
	Log         *slog.Logger
	// CertificateEnd returns when the node's own certificate expires.
	CertificateEnd func() time.Time
	// HasCAKey asks a node whether it has the CA key.
	HasCAKey func(ctx context.Context, node string) bool
	// BackUp makes a backup, named after its occasion.
	BackUp func(ctx context.Context, occasion string) error

	EmergencyNumbers []string // sip.emergency_numbers of this node

	Offload func() *api.Offload // may be nil

	SavedConfig configure.Store
	// AtPBX completes an extension with the domain of the PBX for web calls, if there is one; may be nil.
	AtPBX func(agent string) string
}

// Backend is what the admin API reads and changes: all of admin.Source that
// does not need the machine.
type Backend struct {
	cfg      Config
	alone    *alone
	trials   *trials
	board    *board
	leasing  sync.Mutex             // held while the lease of upgrades changes
	granting chan struct{}          // holds a token while that of an apply does
	planning atomic.Pointer[string] // the plan that is carried out, and by whom; nil: none

	missed        *missed.List
	configuration *configure.System
	numbers       *deadend.Watch
}

// New returns a Backend that answers other controllers through cfg.Controller
// and cfg.Hub.
func New(cfg Config) *Backend {
	s := &Backend{cfg: cfg, board: newBoard(), granting: make(chan struct{}, 1)}
	s.missed, s.configuration = s.newMissedList(), s.newConfiguration()
	s.alone = newAlone(s)
	s.numbers = s.newNumberWatch()
	s.trials = &trials{ctl: cfg.Controller, log: cfg.Log, busy: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	runs.serve(s)
	changes.serve(s)
	upgrades.serve(s)
	applyLeases.serve(s)
	for _, method := range []string{rpc.Bans, rpc.Unban} {
		cfg.Hub.Handle(method, func(_ context.Context, from hub.Peer, payload []byte) ([]byte, error) {
			return s.bansAsked(from, method, payload)
		})
	}
	cfg.Hub.Handle(rpc.CallSetups, s.countHandler(cfg.Front.CallSetups))
	cfg.Hub.Handle(rpc.ConnectedPhones, s.countHandler(cfg.Front.ConnectedPhones))
	cfg.Coordinator.BeforeReturn(s.awaitCallSetups)
	return s
}

// Run feeds watchers, rolls back unconfirmed settings, raises the cluster's schema, finishes
// removals and renews the leases of workers that serve alone, until ctx ends.
func (s *Backend) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.alone.run(ctx) })
	wg.Go(func() { s.numbers.Run(ctx) })
	wg.Go(func() { s.cfg.Controller.WhileLeading(ctx, s.trials.lead) })
	wg.Go(func() { s.cfg.Controller.WhileLeading(ctx, s.finishUpgrade) })
	wg.Go(func() { s.cfg.Controller.WhileLeading(ctx, s.finishRemovals) })
	wg.Go(func() { s.cfg.Controller.WhileLeading(ctx, s.addVoicemailStandby) })
	s.board.run(ctx, s.pulse, func() api.Status {
		st, _ := s.Status(ctx) // it never fails
		return st
	})
}
