// Package voicemailworker is the worker kind voicemail: the media server of a
// cluster, with its mailboxes and attendants in the store of a group.
//
// It plays and records nothing; package mediaserver does. Which calls come here is
// the S-CSCF's decision.
//
// Invariants:
//   - One group has the records of all mailboxes: state.State.VoicemailGroup. Their audio is spread
//     over the nodes. Every group of the kind serves the calls that the S-CSCFs send it, and keeps
//     a recording until that is stored.
//   - The media server takes requests only from an S-CSCF, so nobody else can assert
//     an identity.
//   - The cluster state lists who has a mailbox or an attendant, as the store says.
//
// Failure modes: a failover keeps mailboxes, messages and calls. A recording lacks what
// was spoken until the successor's re-INVITE.
package voicemailworker

import (
	"context"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

// Config is the part of a node's configuration that is about voicemail.
type Config struct {
	Domain          string
	Address         netip.Addr // of RTP
	PublicAddress   netip.Addr // behind a 1:1 NAT; zero: Address
	RTPLow, RTPHigh uint16
	MaxCalls        int
	MaxBytes        int64  // of all audio
	Dir             string // of the audio files
	OutsideHSS      bool   // a user may be no subscriber while not registered
	SyncCalls       bool   // a SIP message waits until its call is on disk
}

// Kind returns the worker kind voicemail for one process.
func Kind(cfg Config) role.Kind {
	var files *filestore.Node
	return role.Kind{
		Name: state.Voicemail, Start: func(env role.Env) (role.Role, error) { return cfg.start(env, files) },
		Resident: func(n role.Node) role.Resident {
			files = newFiles(n, cfg.Dir)
			return files
		},
	}
}

// group is the role of one group.
type group struct {
	transaction.UserAgent // the server

	env    role.Env
	store  *store
	lamps  *mwi.Publisher
	admin  mediaserver.Admin
	server *mediaserver.Server
	ctx    context.Context // ends with the role
	stop   context.CancelFunc

	outsideHSS  bool
	changing    chan struct{} // capacity 1; see exclusively
	unpublished atomic.Bool   // a change of the store has not reached the cluster state
	lastOptions atomic.Value  // see options
	suspended   sync.Map      // the state.Holder that a mailbox awaits, by its key
}

var (
	_ transaction.User = (*group)(nil)
	_ role.Responder   = (*group)(nil)
)

func (cfg Config) start(env role.Env, files *filestore.Node) (role.Role, error) {
	g := &group{env: env, store: loadStore(env, cfg.MaxBytes)}
	g.outsideHSS, g.changing = cfg.OutsideHSS, make(chan struct{}, 1)
	g.ctx, g.stop = context.WithCancel(context.Background())
	g.lamps = startLamps(g.store)
	g.store.useFiles(g.ctx, files)
	g.admin = mediaserver.Admin{Store: g.store, Domain: cfg.Domain, Email: email.Client{Machine: env.Machine}}
	g.admin.DialPlan = env.State
	g.admin.NameOf = func(aor string, _ []kv.Record) string { return env.State().NameOf(aor) }
	g.admin.Exists = func(_ context.Context, aor string) bool {
		user := dialplan.UserOf(aor)
		return strings.HasSuffix(aor, "@"+cfg.Domain) && dialplan.Identity(env.State(), cfg.Domain, user) != ""
	}
	g.admin.Holder = func(_ context.Context, aor string) state.Holder {
		if st := env.State(); hasHolders(st) {
			return mediaserver.HolderIn(st, cfg.Domain, aor)
		}
		return 0
	}
	var err error
	g.server, err = mediaserver.Start(mediaserver.Config{
		Admit: g.admit, NextHop: g.nextHop, RecordRoute: g.recordRoute(),
		Records: mediaserver.StoreRecords{Store: env.Store, Group: env.Group.ID, Sync: cfg.SyncCalls},
		Serving: env.Serving, Do: env.Do, Machine: env.Machine, Options: g.options,
		Domain: cfg.Domain, RTP: cfg.Address, Public: cfg.PublicAddress, RTPLow: cfg.RTPLow, RTPHigh: cfg.RTPHigh,
		DSCP:     func() int { return env.State().Number(state.MediaDSCPSetting, state.DefaultDSCP) },
		MaxCalls: cfg.MaxCalls, State: env.State, Store: newCallStore(g, files), Log: env.Log.With("role", "voicemail", "group", env.Group.ID),
	})
	if err != nil {
		g.stop()
		g.lamps.Stop()
		return nil, err
	}
	g.UserAgent = g.server
	go g.maintain()
	go g.store.mailer.Run(g.ctx)
	go g.store.sweeper.Run(g.ctx)
	return g, nil
}

// Stats implements role.Role. The calls began, and are listed, at the S-CSCFs.
func (g *group) Stats() role.Stats {
	server := g.server.Stats()
	return role.Stats{Calls: server.Calls, MediaRefused: server.Refused, Storage: g.store.report()}
}

// Stop implements role.Role.
func (g *group) Stop() {
	g.stop()
	g.lamps.Stop()
	g.server.Stop()
}
