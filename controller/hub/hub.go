// Package hub holds the links of a front process: to the worker processes of the
// whole cluster, to the other fronts, and to the node's supervisor. It feeds the
// cluster state to worker processes, passes on their proposals and the messages
// of pairs, and keeps what each of them last reported.
//
// It decides nothing and calls none of the packages above it: those register
// with Handle, Subscribe and OnClose. It needs no Raft, only a Controller.
//
// A node has at most one worker process linked at a time. A link whose peer
// sends a malformed or forbidden notification is closed; the peer dials again.
package hub

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/front"
	"bellwether/controller/link"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// Controller is what a Hub needs of the cluster state and of the Raft member.
type Controller interface {
	State() *state.State
	Propose(ctx context.Context, cmd state.Command) (state.Result, error)
	ProposeBatch(ctx context.Context, batch []byte) ([]state.Result, error)
	Reserve(ctx context.Context, kind state.Kind, user string) (state.GroupID, error)
	Follow(ctx context.Context, at state.Position, send func(state.Update) error) error
	Leader() (node string, ok bool)
}

// Certificate is what a Hub keeps of the certificate of a link.
type Certificate struct {
	NotAfter time.Time
	// Stale reports whether its renewal is long overdue; nil without a certificate.
	Stale func(now time.Time) bool
}

// Config is what a Hub uses.
type Config struct {
	Machine machine.Machine

	Node       string
	Version    string
	Members    *membership.Watcher
	Direct     bool // front and workers share one process
	Controller Controller
	Mesh       *mesh.Mesh
	Front      *front.Front
	Log        *slog.Logger
	// PeerCertificate reads the certificate of a connection from another node.
	PeerCertificate func(net.Conn) Certificate
	// Starting reports whether this front has yet to replay the Raft log; may be nil.
	Starting func() bool
	// Fenced reports whether a node must get no link; may be nil.
	Fenced func(node string) bool
}

// Hub holds the links to worker processes, to the fronts of other nodes and
// to the own supervisor. It is the link.Handler of all of them.
//
// None of its locks is held while another one is taken, but for those of a
// link's queue.
type Hub struct {
	cfg     Config
	greeted chan struct{} // the own worker process said hello; holds one
	shown   fronts
	stirs   atomic.Uint64 // see Revision

	// Written before the first link is accepted, read afterwards.
	handlers    map[string]Handler
	subscribers map[topic][]func(Peer, []byte) error
	closed      []func(*link.Conn)
	sampled     func(api.Sample)
	yielding    func(state.GroupID)

	mu       sync.Mutex
	conns    map[*link.Conn]*peer
	ownHeard time.Duration       // see OwnWorkerSilence
	refused  map[string]refusals // by node: its own, at most one for each
	traffic  traffic
	history  history
}

// New returns a Hub without links.
func New(cfg Config) *Hub {
	return &Hub{
		cfg: cfg, greeted: make(chan struct{}, 1), conns: map[*link.Conn]*peer{},
		handlers: map[string]Handler{}, subscribers: map[topic][]func(Peer, []byte) error{},
	}
}

// Run keeps the links to the other fronts, and keeps worker processes informed
// of loads and routes, until ctx ends.
func (w *Hub) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { w.tick(ctx) })
	wg.Go(func() { w.turned(ctx) })
	w.show(ctx)
}

// Revision grows whenever a link comes or goes, a worker process reports other
// groups, or a process exits.
func (w *Hub) Revision() uint64 { return w.stirs.Load() }
