// Package frontproc is the front process of a controller node. It wires the Raft
// member, the SIP front and the parts of the controller (hub, coordinator, vip,
// monitor, backend), and adds what needs the machine: certificates, backups,
// profiles and remote access.
//
// It holds no registrations, transactions or dialogs: those are the workers'.
// It can die without a registration being lost; its phones on UDP are served
// again when it is back.
//
// Failure modes: an address that cannot be bound, a data directory of another
// cluster or node, a certificate that is missing or foreign stop it at the
// start, with one line that says what to do. Without a leader it serves
// registered users and holds back new assignments.
package frontproc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/node/workerproc"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/sys/loading"
	"bellwether/appliance/sys/supervisor"
	"bellwether/appliance/trust/access"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/sipcert"
	"bellwether/controller/admin"
	"bellwether/controller/backend"
	"bellwether/controller/consensus"
	"bellwether/controller/coordinator"
	"bellwether/controller/failover/membership"
	"bellwether/controller/fitness"
	"bellwether/controller/front"
	"bellwether/controller/front/hep"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
	"bellwether/controller/monitor"
	"bellwether/controller/monitor/notify"
	"bellwether/controller/state"
	"bellwether/controller/vip"
	"bellwether/cscf/role"
	"bellwether/media/relay"
)

const (
	handOver        = time.Second // how long a stopping leader tries to hand the lead over
	introduceWithin = 5 * time.Second
	introduceAgain  = time.Second
	patience        = 2 // failures in spite of a leader before they are worth a word
)

// Options are what the node gives beside its configuration.
type Options struct {
	Machine machine.Machine

	Version string
	Log     *slog.Logger
	Kinds   []role.Kind // whose Front hooks the process runs
	Ready   func()      // called once the sockets are open
	// Reload applies the configuration file again; nil where the node cannot.
	Reload func() (applied, pending []config.Change, err error)
	// OnReload calls apply with the configuration in force, at once and after each reload; may be nil.
	OnReload func(apply func(*config.Config))

	// Installation is nil where nobody would start the node again.
	Installation backend.Installation
	// Targets get the alarms, beside those of the configuration.
	Targets []notify.Target

	made func(*Process) // of a benchmark
}

// Process is a running front process.
type Process struct {
	os machine.Machine

	cfg         *config.Config
	reloaded    atomic.Pointer[config.Config] // cfg with what reloads have changed
	version     string
	log         *slog.Logger
	ctl         *consensus.Controller
	mesh        *mesh.Mesh
	front       *front.Front
	relay       *relay.Gateway
	ipsec       ipsecState
	offload     offloadState
	hep         *hep.Exporter
	hub         *hub.Hub
	broadcasts  map[state.Kind]chan []byte // for the Front hooks
	coordinator *coordinator.Coordinator
	addresses   *vip.Addresses
	fitness     *fitness.Tracker
	monitor     *monitor.Monitor
	targets     []notify.Target
	backend     *backend.Backend
	backups     *backup.Keeper
	joins       atomic.Pointer[joining.Server] // nil while the CA is not here
	renewer     *joining.Renewer
	sipcert     *sipcert.Keeper // nil without TLS
	acme        *sipcert.ACME
	reload      func() (applied, pending []config.Change, err error)
}

// Run serves until ctx ends. It returns an error only when it cannot start, or
// not close the log.
func Run(ctx context.Context, cfg *config.Config, id *identity.Identity, o Options) (err error) {
	p := &Process{os: o.Machine, cfg: cfg, version: o.Version, log: o.Log, reload: o.Reload, targets: o.Targets, fitness: fitness.NewTracker(cfg.Node.Name)}
	if p.reloaded.Store(cfg); o.OnReload != nil {
		o.OnReload(p.reloaded.Store)
	}
	mc := id.Mesh(cfg.Cluster.Address.String(), o.Log)
	mc.Machine = p.os
	members, err := identity.Members(cfg)
	if err != nil {
		return err
	}
	mc.Members, mc.Revoked = membership.MeshMembers(members), members.Revoked
	if err := p.refuseClone(ctx, mc); err != nil {
		return err
	}
	if own, ok := members.Member(cfg.Node.Name); !ok {
		return supervisor.Unfit{Why: fmt.Errorf("%s in node.data_dir does not list node %s; copy the current file from another node", identity.MembersFile, cfg.Node.Name)}
	} else if own.Addr != mc.Addr {
		return fmt.Errorf("cluster.address is %s, but the cluster knows node %s at %s; restore that address, or stop all nodes and run 'bellwether cluster renumber %[2]s=%[1]s' on each, naming every node that has moved", mc.Addr, own.Name, own.Addr)
	}
	m, err := mesh.Listen(mc)
	if err != nil {
		return fmt.Errorf("open the cluster port: %w", vip.ExplainBind("cluster.address", err))
	}
	defer m.Close()
	p.mesh = m
	remote := m.Handle(rpc.ALPN) // at once: workers dial while the controller starts
	inUse, err := vip.Possible(p.machine())
	if err != nil {
		return err
	}
	loaded := loading.Begin()
	p.ctl, err = consensus.Start(ctx, consensus.Config{
		Node: cfg.Node.Name, ClusterID: id.ClusterID, DataDir: filepath.Join(cfg.Node.DataDir, "raft"), Mesh: m,
		Members: consensus.MembersOf(cfg.InitialMembership()), Membership: members, Renumbered: identity.Renumbered(cfg.Node.DataDir),
		SaveMembership: func(m state.Membership) error { return identity.SaveMembers(cfg.Node.DataDir, m) },
		Init:           &state.Init{ClusterID: id.ClusterID, Name: id.ClusterName}, Begun: identity.Begun(cfg.Node.DataDir), Log: o.Log,
		Fitness: p.fitness, Machine: p.os,
		Settings: []state.Set{{Name: membership.WaitSetting, Value: "on"}}, Restarted: restarted(cfg),
	})
	loaded()
	if errors.Is(err, consensus.ErrOtherHistory) {
		return supervisor.Unfit{Why: err}
	}
	if err != nil {
		return fmt.Errorf("start the controller: %w", err)
	}
	defer func() { err = errors.Join(err, p.ctl.Close()) }()
	if err := identity.MarkSchema(cfg.Node.DataDir); err != nil { // only now is it known to be this node's
		return err
	}
	p.certificates(id.Dir(), m)
	p.hep = hep.New(p.log)
	defer p.hep.Close()
	if err := p.assemble(); err != nil {
		return err
	}
	defer p.front.Close()
	p.startHEP(o)
	p.os.Heart.Watch(ctx, p.probe)

	// Everything that uses the above ends before it is closed.
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	local, err := p.listenUnix(admin.ListenPrivate, filepath.Join(cfg.Node.RunDir, rpc.SocketName))
	if err != nil {
		return err
	}
	if o.made != nil {
		o.made(p)
	}
	wg.Go(func() { p.hub.Accept(ctx, local, cfg.Node.Name) })
	wg.Go(func() { p.hub.Accept(ctx, remote, "") })
	wg.Go(func() { p.hub.Run(ctx) })
	wg.Go(func() { p.backend.Run(ctx) })
	wg.Go(func() { p.coordinator.Run(ctx) })
	wg.Go(func() {
		select {
		case <-ctx.Done():
		case err := <-p.ctl.Ousted():
			cancel(err)
		}
	})
	wg.Go(func() { p.addresses.Run(ctx, cancel) })
	wg.Go(func() { p.renewer.Run(ctx) })
	wg.Go(func() { p.monitor.Run(ctx) })
	wg.Go(func() { p.markBegun(ctx) })
	wg.Go(func() { p.markStarted(ctx) })
	wg.Go(func() { p.keepBackups(ctx, o) })
	if o.Installation != nil {
		wg.Go(func() { p.backend.FollowInstallation(ctx, o.Installation) })
	}
	wg.Go(func() { p.runRelay(ctx) })
	wg.Go(func() { p.runOffload(ctx) })
	wg.Go(func() { p.runIPsec(ctx) })
	p.keepSecure(ctx, &wg)
	p.startHooks(ctx, &wg, o.Kinds)
	wg.Go(func() { p.serveJoins(ctx, m) })
	adm, err := p.listenUnix(admin.Listen, cfg.AdminSocket())
	if err != nil {
		return err
	}
	p.serve(ctx, &wg, adm, p.backend.Handler(source{p.backend, p}, p.restoreRoutes()...))
	visits := newVisits(m.HandlePeople(access.Protocol), p.ctl.State)
	p.serve(ctx, &wg, visits, p.backend.Handler(source{p.backend, p})) // whose watches leave room for those at the socket
	wg.Go(func() { visits.watch(ctx) })
	if err := p.serveMetrics(ctx, &wg); err != nil {
		return err
	}
	wg.Go(func() {
		if err := p.introduce(ctx); err != nil {
			cancel(err)
		}
		p.finishRenumbering(ctx, members)
	})
	wg.Go(func() { p.passLeadership(ctx) })
	if inUse {
		p.addresses.Settled(ctx)
	}
	if o.Ready != nil && ctx.Err() == nil {
		o.Ready()
	}
	<-ctx.Done()
	// A leader that goes hands over first, which spares the others an election.
	tctx, tcancel := context.WithTimeout(context.WithoutCancel(ctx), handOver)
	defer tcancel()
	if leader, _ := p.ctl.Leader(); leader == cfg.Node.Name && len(p.ctl.Voters()) > 1 {
		if err := p.ctl.TransferLeadership(tctx, ""); err != nil {
			p.log.Warn("transfer leadership", "err", err)
		}
	}
	var refusal *state.Error
	var unusable *vip.AddressError
	switch err := context.Cause(ctx); {
	case errors.As(err, &refusal), errors.Is(err, consensus.ErrOtherHistory), errors.Is(err, consensus.ErrRemoved), errors.Is(err, mesh.ErrCloned):
		return supervisor.Unfit{Why: err}
	case errors.As(err, &unusable):
		return err
	}
	return nil
}

// listenUnix opens a Unix socket with listen. A simulated socket has no file to protect.
func (p *Process) listenUnix(listen func(path string) (net.Listener, error), path string) (net.Listener, error) {
	if v := p.os.Virtual; v != nil {
		return v.Listen("unix", path)
	}
	return listen(path)
}

// serve answers HTTP on l until ctx ends.
func (p *Process) serve(ctx context.Context, wg *sync.WaitGroup, l net.Listener, h http.Handler) {
	wg.Go(func() {
		if err := admin.Serve(ctx, l, h, p.log); err != nil {
			p.log.Error("serve HTTP", "err", err)
		}
	})
}

// introduce makes the state know this node. It returns an error if the cluster
// refuses the node.
func (p *Process) introduce(ctx context.Context) error {
	want := workerproc.NodeOf(p.cfg, p.version)
	said, failed := "", 0
	admitted := func(m state.Membership) bool { return m.Admits(want.Name) }
	for ctx.Err() == nil && p.ctl.Membership().Wait(ctx, admitted) == nil {
		if have, ok := p.ctl.State().Node(want.Name); ok && have == want {
			return nil
		}
		pctx, cancel := context.WithTimeout(ctx, introduceWithin)
		_, err := p.ctl.Propose(pctx, state.Command{PutNode: &want})
		cancel()
		var refusal *state.Error
		switch {
		case err == nil:
			return nil
		case !admitted(p.ctl.State().Membership()): // the node has begun to leave
		case errors.As(err, &refusal):
			return fmt.Errorf("the cluster rejects this node: %w; correct %s, then restart the node", err, p.cfg.File)
		case ctx.Err() == nil:
			// While the cluster begins, or chooses a leader, this is normal.
			say, level := "waiting for a quorum of the controllers", slog.LevelInfo
			if _, led := p.ctl.Leader(); led {
				if failed++; failed > patience {
					say, level = "register this node with the cluster: "+err.Error(), slog.LevelWarn
				} else {
					say = said
				}
			}
			if say != said {
				said = say
				p.log.Log(ctx, level, say)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(introduceAgain):
		}
	}
	return nil
}

// probe is a machine.Probe. It passes what messages, leases and relayed packets need.
func (p *Process) probe(ctx context.Context) {
	p.front.Probe(ctx)
	p.hub.Picture()
	p.ctl.Status()
	p.coordinator.Probe(ctx)
	p.relay.Probe(ctx)
}
