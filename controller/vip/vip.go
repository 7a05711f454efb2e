// Package vip holds service addresses (virtual IPs) on the machine: it adds those
// that the cluster state gives to this node, has the front listen there,
// announces them to the neighbours, and probes the connections of their last holder.
//
// It does not decide which node holds an address; package failover does.
//
// An address is used only under a lease, and an added one has a lifetime, so a
// stalled process loses its addresses before another node gets them. An own
// address that can never be bound ends the process; other failures are reported
// by Trouble and tried again.
package vip

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"bellwether/controller/front"
	"bellwether/controller/front/stale"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// Place is where on the machine an address is, or belongs. It is an alias, so that a Host need
// not import this package.
type Place = struct {
	Interface int  // index; 0: none
	Present   bool // the machine has the address
	Lasting   bool // and something else set the address up
}

// Host changes the addresses of the machine. It is used by one goroutine.
type Host interface {
	// Find locates an address; name is that of the interface to use, or "".
	Find(a netip.Addr, name string) (Place, error)
	// Keep adds or renews an address, which goes by itself after lifetime.
	Keep(a netip.Addr, index int, lifetime time.Duration) error
	Drop(a netip.Addr, index int) error
	// Announce sends a gratuitous ARP or an unsolicited neighbour advertisement.
	Announce(a netip.Addr, index int) error
}

// Config describes the node and its machine.
type Config struct {
	Machine machine.Machine

	Node          string
	Own           []front.Entry         // the SIP ports at the node's own service addresses
	Interface     string                // for added addresses; "": chosen by subnet
	IsClusterAddr func(netip.Addr) bool // of any member; such an address cannot move
	Host          Host
	Prober        Prober
	Log           *slog.Logger

	// Possible needs none of these.
	Front *front.Front
	Hub   *hub.Hub
	// OtherPorts, if not nil, returns the TCP ports beside those of SIP that move with an address.
	OtherPorts func() []uint16
	State      func() *state.State
	// Wait returns the first state for which ok holds.
	Wait func(ctx context.Context, ok func(*state.State) bool) (*state.State, error)
	// LeaseEnds returns when the front's lease ends, 0 if the front never had one.
	LeaseEnds func() time.Duration
}

// New returns Addresses that hold nothing yet, and that learn of the own worker
// process's lease through cfg.Hub.
func New(cfg Config) *Addresses {
	a := &Addresses{
		cfg:     cfg,
		changed: make(chan struct{}, 1), lost: cfg.Machine.Now(), added: map[netip.Addr]*addition{},
	}
	hub.Subscribe(cfg.Hub, hub.WorkerProcess, rpc.Lease, func(from hub.Peer, m rpc.LeaseMsg) {
		if from.Local {
			a.Leased(from.Conn, m)
		}
	})
	a.probing.changed = make(chan struct{}, 1)
	hub.Subscribe(cfg.Hub, hub.WorkerProcess, rpc.Connections, func(_ hub.Peer, m rpc.ConnectionsMsg) {
		cfg.Front.CheckConnections(m.Group, stale.Priority(m.Priority), m.Flows...)
	})
	a.exchangeRosters()
	cfg.Hub.OnClose(a.gone)
	return a
}

// Heard is when this node last asked what a leader answered, or, while there is
// none, what let the own worker process serve on without one.
func (a *Addresses) Heard() time.Duration {
	return max(a.cfg.LeaseEnds(), a.lent()) - lease.Length
}
