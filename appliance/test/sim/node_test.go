//go:build !race || soak

package sim

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/kinds"
	"bellwether/appliance/node/frontproc"
	"bellwether/appliance/node/workerproc"
	realsupervisor "bellwether/appliance/sys/supervisor"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/mesh"
	"bellwether/cscf/role"
)

// The processes of a node.
const (
	supervisor = "supervisor"
	front      = "front"
	worker     = "worker"
)

// The pauses of package supervisor.
const (
	firstPause = 100 * time.Millisecond
	lastPause  = 5 * time.Second
	healthyRun = 30 * time.Second
)

const version = "sim"

// node is a machine with its processes.
type node struct {
	c     *cluster
	name  string
	role  string // of its token
	token string
	cfg   *config.Config
	id    *identity.Identity
	host  *virtual.Host
	admin *api.Client
	busy  busy
	hangs hangs

	reloaded atomic.Pointer[config.Config] // nil: cfg applies

	installed, started atomic.Pointer[string] // versions; nil: the first one

	mu        sync.Mutex
	processes map[string]*virtual.Process // the newest of each name
	heldUntil time.Time                   // the supervisor does nothing before
}

func (n *node) String() string { return n.name }

func (n *node) process(name string) *virtual.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.processes[name]
}

func (n *node) spawn(name string) *virtual.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.processes[name] = n.host.Start(name)
	return n.processes[name]
}

// boot starts the node, with an empty run directory.
func (n *node) boot() {
	n.c.check(os.RemoveAll(n.cfg.Node.RunDir))
	n.c.check(os.Mkdir(n.cfg.Node.RunDir, 0o700))
	parent := n.spawn(supervisor)
	n.c.running.Go(func() { n.supervise(parent, front, n.runFront) })
	n.c.running.Go(func() { n.supervise(parent, worker, n.runWorker) })
}

func (n *node) powerOff() {
	synctest.Wait() // no process is about to start, and no real file is half written
	n.host.PowerOff()
}

// kill is SIGKILL.
func (n *node) kill(name string) {
	synctest.Wait()
	n.end(name)
}

// end is kill for an instant at which the process does nothing.
func (n *node) end(name string) {
	p := n.process(name)
	if name == worker {
		n.detach(filepath.Join(n.cfg.Node.RunDir, "*"))
	}
	p.Kill()
}

// detach replaces real files by copies. The goroutines of a killed process take a
// moment to return, and keep their locks and mappings of the originals.
func (n *node) detach(pattern string) {
	names, err := filepath.Glob(pattern)
	n.c.check(err)
	for _, name := range names {
		content, err := os.ReadFile(name)
		n.c.check(errors.Join(err, os.Remove(name), os.WriteFile(name, content, 0o600)))
	}
}

// holdSupervisor has exits neither reported nor followed by a start for a time.
func (n *node) holdSupervisor(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heldUntil = time.Now().Add(d)
}

// supervise runs a process again and again, until the power goes.
func (n *node) supervise(parent *virtual.Process, name string, run func(*virtual.Process, *machine.Heart, *slog.Logger) error) {
	ctx := parent.Context()
	for pause, restarts := firstPause, 1; ctx.Err() == nil; pause, restarts = min(2*pause, lastPause), restarts+1 {
		p, began, beats := n.spawn(name), time.Now(), make(chan struct{}, 1)
		log := n.c.story.logger(p.Context()).With("node", n.name, "process", name)
		n.c.running.Go(func() {
			log.Info("process starts")
			err := n.runWatched(p, log, beats, run)
			log.Warn("process exits", "err", err)
			if (errors.Is(err, consensus.ErrRemoved) || errors.Is(err, consensus.ErrOtherHistory) || errors.Is(err, mesh.ErrCloned)) && ctx.Err() == nil {
				parent.Exit(1)
				n.process(worker).Exit(0)
			}
			p.Exit(1)
		})
		reason, hung := "killed", n.endIfHung(name, p, beats)
		if hung > 0 {
			reason, pause = realsupervisor.HungCause, firstPause
		}
		if time.Since(began) >= healthyRun {
			pause = firstPause
		}
		n.mu.Lock()
		held := time.Until(n.heldUntil)
		n.mu.Unlock()
		exit := rpc.ChildExitMsg{Child: name, Reason: reason, Restarts: restarts, At: time.Now(), PID: p.PID(), Hung: hung}
		sleep(ctx, held)
		n.c.running.Go(func() {
			for ctx.Err() == nil && n.askFront(ctx, rpc.ChildExit, rpc.Encode(exit)) != nil {
				sleep(ctx, firstPause)
			}
		})
		sleep(ctx, pause)
	}
}

func (n *node) current() *config.Config { return cmp.Or(n.reloaded.Load(), n.cfg) }

func (n *node) kinds() []role.Kind {
	all := kinds.All(n.current)
	if n.c.editKind != nil {
		for i := range all {
			n.c.editKind(n, &all[i])
		}
	}
	return all
}

func (n *node) runFront(p *virtual.Process, heart *machine.Heart, log *slog.Logger) error {
	n.detach(filepath.Join(n.cfg.Node.DataDir, raftLog, "raft.db"))
	return frontproc.Run(p.Context(), n.cfg, n.id, frontproc.Options{
		Machine: machine.Machine{Virtual: p, Heart: heart}, Version: n.release(), Log: log, Kinds: n.kinds(), Targets: n.c.pager.targets(),
		Installation: n.installation(),
	})
}

func (n *node) runWorker(p *virtual.Process, heart *machine.Heart, log *slog.Logger) error {
	mc := n.id.Mesh(n.cfg.Cluster.Address.String(), log)
	mc.Machine = machine.Machine{Virtual: p, Heart: heart}
	members, err := identity.Members(n.cfg)
	if err != nil {
		return err
	}
	m, err := mesh.Dialer(mc)
	if err != nil {
		return err
	}
	return errors.Join(workerproc.Run(p.Context(), n.cfg, workerproc.Options{
		Machine: mc.Machine, Version: n.release(), ClusterID: n.id.ClusterID, Dialer: m, Membership: members, Log: log, Kinds: n.busy.watch(n.kinds()),
		Fenced: frontproc.Fenced(n.cfg),
	}), m.Close())
}

func (n *node) dialAdmin(ctx context.Context) (net.Conn, error) {
	return n.process(supervisor).Dial(ctx, "unix", nil, n.cfg.AdminSocket())
}

// askFront is a call of the supervisor.
func (n *node) askFront(ctx context.Context, method string, payload []byte) error {
	nc, err := n.process(supervisor).Dial(ctx, "unix", nil, filepath.Join(n.cfg.Node.RunDir, rpc.SocketName))
	if err != nil {
		return err
	}
	c := link.New(nc, deaf{}, link.Options{})
	defer c.Close()
	n.c.running.Go(func() { _ = c.Run() }) // Call reports a broken link
	_, err = c.Call(ctx, method, payload)
	return err
}

// deaf ignores what a front says to the supervisor.
type deaf struct{}

func (deaf) SIP(*link.Conn, *link.SIP)                       {}
func (deaf) Notify(*link.Conn, string, []byte)               {}
func (deaf) Call(*link.Conn, string, []byte) ([]byte, error) { return nil, errors.ErrUnsupported }

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
