// Package coordinator carries out failover. On the leader it grants leases, shows
// package failover who is up, and commits the takeovers, pairings and address
// moves that failover decides; on a follower it forwards requests to the leader.
// On every controller it renews the lease of the own front.
//
// It holds no policy, and nothing that outlives a leader's term: what counts is
// in the cluster state.
//
// A process from which something is being taken gets no lease until the commit
// is known. Without an answering majority nothing is granted and nobody is
// declared down.
package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"bellwether/controller/consensus"
	"bellwether/controller/fitness"
	"bellwether/controller/hub"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
)

// Config is what a Coordinator uses.
type Config struct {
	Machine machine.Machine

	Node       string
	Controller *consensus.Controller
	Mesh       *mesh.Mesh
	Hub        *hub.Hub
	Log        *slog.Logger
	Fitness    *fitness.Tracker // of this front
}

// New returns a Coordinator that answers worker processes and the supervisor
// through cfg.Hub, and other controllers through cfg.Controller.
func New(cfg Config) *Coordinator {
	o := &Coordinator{
		ctl: cfg.Controller, mesh: cfg.Mesh, node: cfg.Node, log: cfg.Log, fitness: cfg.Fitness,
		yield: cfg.Hub.Yield, serves: cfg.Hub.Serving, now: cfg.Machine.Now,
		counts: newTakeovers(), instance: rand.Uint64() | 1, wake: make(chan struct{}, 1), processes: map[process]uint64{},
	}
	o.answers()
	hub.Subscribe(cfg.Hub, hub.WorkerProcess, rpc.Hello, func(_ hub.Peer, m rpc.HelloMsg) {
		if m.Instance != 0 {
			o.met(m.Node, m.PID, m.Instance)
		}
	})
	hub.Subscribe(cfg.Hub, hub.Supervisor, rpc.ChildExit, func(from hub.Peer, m rpc.ChildExitMsg) {
		if m.Child == "worker" {
			o.exited(from.Node, m.PID)
		}
	})
	cfg.Hub.Handle(rpc.Renew, o.handleRenew)
	cfg.Hub.Handle(rpc.Leave, o.handleLeave)
	return o
}

// LeaseEnds returns when the lease by which this node holds addresses ends, on
// the clock of package lease; 0 if the node never had one.
func (o *Coordinator) LeaseEnds() time.Duration { return o.front.Ends() }

// Leased reports whether this node has that lease now.
func (o *Coordinator) Leased() bool { return o.now() < o.front.Ends() }

// OnGrant has fn called when this front passes a lease to its own worker process.
// It must be called before the Hub accepts links.
func (o *Coordinator) OnGrant(fn func(*link.Conn, rpc.LeaseMsg)) { o.granted = fn }

// handleRenew answers a worker process that asks for its lease.
func (o *Coordinator) handleRenew(ctx context.Context, from hub.Peer, payload []byte) ([]byte, error) {
	var m rpc.RenewMsg
	if err := rpc.Decode(payload, &m); err != nil {
		return nil, err
	}
	if from.Sender() != hub.WorkerProcess || from.Hello.Instance != m.Instance || m.Node != from.Node {
		return nil, errors.New("only a worker process may request a lease, and only for itself")
	}
	asked := o.now()
	r, err := o.renew(ctx, m)
	if err != nil {
		return nil, err
	}
	// A process whose state is behind takes the lease later, and reports that itself.
	if r.Noted = r.Granted && from.Local && m.Index >= r.Index && o.granted != nil; r.Noted {
		o.granted(from.Conn, rpc.LeaseMsg{ForMS: r.ValidMS - (o.now() - asked).Milliseconds()})
	}
	return rpc.Encode(r), nil
}

// handleLeave answers the supervisor of a node that is about to stop.
func (o *Coordinator) handleLeave(ctx context.Context, from hub.Peer, _ []byte) ([]byte, error) {
	if !from.Local {
		return nil, errors.New("only the node's own supervisor may stop it")
	}
	return nil, o.leave(ctx)
}
