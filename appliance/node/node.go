// Package node runs a node from its configuration file: the supervisor with a
// front and a worker process under it, or with one process for both where the
// file says isolation: none.
//
// It holds no logic of its own beyond starting, reloading and stopping: see
// packages supervisor, frontproc and workerproc.
//
// Failure modes: what cannot start says why in one line and ends the node; a
// process that dies or hangs later is started again, and the front shows an alarm.
package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/config"
	"bellwether/appliance/kinds"
	"bellwether/appliance/node/frontproc"
	"bellwether/appliance/node/workerproc"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/sys/procs"
	"bellwether/appliance/sys/supervisor"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
)

// inUse names, in the environment of a child process, the file with the
// configuration that the node runs with. A child that is started again must
// not take up what was edited since: half of the node would have it.
const inUse = "BELLWETHER_CONFIG_IN_USE"

// Node is a node, or one process of it, that is about to run.
type Node struct {
	Version string
	File    string    // configuration
	Log     io.Writer // where log lines go

	level      slog.LevelVar
	log        *slog.Logger
	restarting func() bool // see watchRestart
	reloading  sync.Mutex
	appliers   []func(*config.Config)        // guarded by reloading
	current    atomic.Pointer[config.Config] // what applies now: the start's, with what reloads changed
}

// load reads the configuration, the identity and makes the logger.
func (n *Node) load(process string) (*config.Config, *identity.Identity, error) {
	// A reload that comes too early or too late does nothing. Without anybody
	// who listens the signal would end the process.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	cfg, err := n.config(process)
	if err != nil {
		return nil, nil, err
	}
	cfg.FindOwnAddress(hostaddr.Own())
	id, err := identity.Load(cfg.Node.DataDir, cfg.Node.Name)
	if err != nil {
		return nil, nil, identityError(cfg, err)
	}
	if err := os.MkdirAll(cfg.Node.RunDir, 0o750); err != nil {
		return nil, nil, fmt.Errorf("create node.run_dir: %w", err)
	}
	n.current.Store(cfg)
	n.level.Set(cfg.Log.Level)
	n.log = slog.New(cfg.Log.Handler(n.Log, &n.level)).With("node", cfg.Node.Name)
	if process != "" {
		n.log = n.log.With("process", process)
	}
	return cfg, id, nil
}

func (n *Node) config(process string) (*config.Config, error) {
	if file := os.Getenv(inUse); file != "" && process != "" {
		return readConfig(file)
	}
	return config.Load(n.File)
}

// Run runs the whole node until ctx ends.
func (n *Node) Run(ctx context.Context) (err error) {
	cfg, _, err := n.load("")
	if err != nil {
		return err
	}
	n.restarting = watchRestart()
	release, err := once(cfg)
	if err != nil {
		return err
	}
	defer release()
	if err := identity.ClearRefusal(cfg.Node.DataDir); err != nil {
		n.log.Warn("clear the last refusal", "err", err)
	}
	defer func() { n.saveRefusal(cfg, err) }()
	if err := identity.CheckSchema(cfg.Node.DataDir); err != nil {
		return err
	}
	if err := cmp.Or(os.RemoveAll(frontproc.StartedFile(cfg)), os.RemoveAll(cfg.StoppingFile())); err != nil {
		return fmt.Errorf("clear node.run_dir: %w", err)
	}
	ctx, finish, err := followAddress(ctx, cfg, n.current.Load)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, finish()) }()
	held, err := remains(ctx, cfg, n.log)
	if err != nil {
		return err
	}
	defer held.Close()
	file := filepath.Join(cfg.Node.RunDir, "config.json")
	if err := writeConfig(file, cfg); err != nil {
		return err
	}
	socket := filepath.Join(cfg.Node.RunDir, rpc.SocketName)
	reports := newExits(socket, n.log)
	handOver := func() { n.beforeStop(cfg) }
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { reports.run(ctx) })
	go procs.Trim(ctx)
	return supervisor.Run(ctx, supervisor.Config{
		Children: n.children(cfg, file), Log: n.log, Output: n.Log, Held: held,
		Exited: reports.add, Leave: handOver,
		Reload: func() error {
			if _, _, err := n.reload(); err != nil {
				return err
			}
			return writeConfig(file, n.current.Load())
		},
		Ready: func() { n.log.Info("node is up", "version", n.Version) },
	})
}

// children are the processes of a node, which read its configuration from file.
func (n *Node) children(cfg *config.Config, file string) (all []supervisor.Child) {
	add := func(name string, spare bool) {
		all = append(all, supervisor.Child{Name: name, Args: []string{name + "-process", "-c", n.File}, Env: []string{inUse + "=" + file}, Spare: spare})
	}
	if cfg.Node.Isolation == config.None {
		add("front", false)
		return all
	}
	if isController(cfg) {
		add("front", false)
	}
	if len(cfg.Workers) > 0 {
		add("worker", false)
	}
	if cfg.Console.Listen.IsValid() {
		add("console", true)
	}
	return all
}

// saveRefusal tells bellwether check of an exit with supervisor.UnfitCode.
func (n *Node) saveRefusal(cfg *config.Config, exit error) {
	if unfit, ok := errors.AsType[supervisor.Unfit](exit); ok {
		if err := identity.SaveRefusal(cfg.Node.DataDir, unfit); err != nil {
			n.log.Warn("record the refusal", "err", err)
		}
	}
}

// Front runs the front process, which with isolation: none also has the workers and the console.
func (n *Node) Front(ctx context.Context) error {
	reload := n.reload
	if os.Getenv(inUse) != "" {
		supervisor := os.Getppid()
		reload = func() (applied, pending []config.Change, err error) {
			if applied, pending, err = n.reload(); err != nil {
				return nil, nil, err
			}
			// The supervisor passes the signal on to every process.
			if os.Getppid() != supervisor {
				return nil, nil, errors.New("the supervisor has exited")
			}
			if err := syscall.Kill(supervisor, syscall.SIGHUP); err != nil {
				return nil, nil, fmt.Errorf("signal the supervisor: %w", err)
			}
			return applied, pending, nil
		}
	}
	ctx, parent := supervisor.Attach(ctx)
	cfg, id, err := n.load("front")
	if err != nil {
		return err
	}
	defer n.reloads(ctx)()
	go procs.Govern(ctx)
	go procs.Trim(ctx)
	front := func(ctx context.Context, ready func()) error {
		return frontproc.Run(ctx, cfg, id, frontproc.Options{
			Machine: machine.Machine{Heart: parent.Heart}, Version: n.Version, Log: n.log, Ready: ready, Reload: reload, OnReload: n.onReload,
			Installation: n.installation(os.Getppid()), Kinds: kinds.All(n.current.Load),
		})
	}
	if cfg.Node.Isolation == config.None {
		return n.together(ctx, cfg, id, parent, front)
	}
	return front(ctx, n.readier(parent))
}

// Worker runs the worker process.
func (n *Node) Worker(ctx context.Context) error {
	ctx, parent := supervisor.Attach(ctx)
	cfg, id, err := n.load("worker")
	if err != nil {
		return err
	}
	defer n.reloads(ctx)()
	go procs.Govern(ctx)
	go procs.Trim(ctx)
	return n.worker(ctx, cfg, id, parent.Heart, n.readier(parent))
}

func (n *Node) worker(ctx context.Context, cfg *config.Config, id *identity.Identity, heart *machine.Heart, ready func()) error {
	members, err := identity.Members(cfg)
	if err != nil {
		return err
	}
	m, err := mesh.Dialer(id.Mesh(cfg.Cluster.Address.String(), n.log))
	if err != nil {
		return err
	}
	defer m.Close()
	return workerproc.Run(ctx, cfg, workerproc.Options{
		Version: n.Version, ClusterID: id.ClusterID, Dialer: m, Membership: members, Current: n.current.Load, Log: n.log, Ready: ready,
		Kinds: kinds.All(n.current.Load), Fenced: frontproc.Fenced(cfg), Machine: machine.Machine{Heart: heart},
	})
}

// together runs the front, the workers and the console in this process.
func (n *Node) together(ctx context.Context, cfg *config.Config, id *identity.Identity, parent *supervisor.Parent, front func(context.Context, func()) error) error {
	var parts []func(context.Context, func()) error
	if isController(cfg) {
		parts = append(parts, front)
	}
	if len(cfg.Workers) > 0 {
		parts = append(parts, func(ctx context.Context, ready func()) error { return n.worker(ctx, cfg, id, parent.Heart, ready) })
	}
	var started atomic.Int64
	ready := func() {
		if started.Add(1) == int64(len(parts)) {
			n.readier(parent)()
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, run := range parts {
		g.Go(func() error { return run(ctx, ready) })
	}
	if cfg.Console.Listen.IsValid() {
		g.Go(func() error { n.consoles(ctx, cfg); return nil })
	}
	return g.Wait()
}

func isController(cfg *config.Config) bool {
	return slices.ContainsFunc(cfg.Cluster.Controllers, func(c config.Controller) bool { return c.Name == cfg.Node.Name })
}

func (n *Node) readier(p *supervisor.Parent) func() {
	return func() {
		if err := p.Ready(); err != nil {
			n.log.Error("report readiness", "err", err)
		}
	}
}

// reload reads the file again and applies what can be applied here.
func (n *Node) reload() (applied, pending []config.Change, err error) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	next, err := config.Load(n.File)
	if err == nil {
		err = next.WebCall.CheckFiles()
	}
	if err != nil {
		return nil, nil, err
	}
	now := *n.current.Load()
	next.ServeAt(now.Located)
	applied, pending = split(config.Diff(&now, next))
	now.Log.Level = next.Log.Level
	now.SIP.T1 = next.SIP.T1
	now.SIP.MinExpires, now.SIP.MaxExpires, now.SIP.DefaultExpires = next.SIP.MinExpires, next.SIP.MaxExpires, next.SIP.DefaultExpires
	now.SIP.SessionExpires, now.SIP.MinSE = next.SIP.SessionExpires, next.SIP.MinSE
	now.HEP, now.Backup, now.WebCall = next.HEP, next.Backup, now.WebCall.Reloaded(next.WebCall)
	n.level.Set(now.Log.Level)
	n.current.Store(&now)
	for _, apply := range n.appliers {
		apply(&now)
	}
	n.log.Info("configuration reloaded", "applied", keys(applied), "need_restart", keys(pending))
	return applied, pending, nil
}

// onReload calls apply with the configuration in force, at once and after each reload.
func (n *Node) onReload(apply func(*config.Config)) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	n.appliers = append(n.appliers, apply)
	apply(n.current.Load())
}

func split(changes []config.Change) (applied, pending []config.Change) {
	for _, c := range changes {
		if c.Restart {
			pending = append(pending, c)
		} else {
			applied = append(applied, c)
		}
	}
	return applied, pending
}

func keys(changes []config.Change) []string {
	out := make([]string, 0, len(changes))
	for _, c := range changes {
		out = append(out, c.Key)
	}
	return out
}

// reloads applies the file again at each SIGHUP until ctx ends. What it
// returns waits for that end.
func (n *Node) reloads(ctx context.Context) (wait func()) {
	ctx, cancel := context.WithCancel(ctx)
	hup := supervisor.Reloads(ctx) // before anybody can know that this process is ready
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range hup {
			if _, _, err := n.reload(); err != nil {
				n.log.Error("reload the configuration; nothing was changed", "err", err)
			}
		}
	}()
	return func() { cancel(); <-done }
}

// writeConfig writes the configuration that the node runs with, all or nothing.
func writeConfig(file string, cfg *config.Config) error {
	b, err := json.Marshal(cfg)
	if old, _ := os.ReadFile(file); err == nil && slices.Equal(old, b) {
		return nil // node.run_dir may be on a full disk
	}
	if err == nil {
		err = os.WriteFile(file+".new", b, 0o600)
	}
	if err == nil {
		err = os.Rename(file+".new", file)
	}
	if err != nil {
		return fmt.Errorf("write the configuration in use: %w", err)
	}
	return nil
}

func readConfig(file string) (*config.Config, error) {
	b, err := os.ReadFile(file)
	cfg := new(config.Config)
	if err == nil {
		err = json.Unmarshal(b, cfg)
	}
	if err != nil {
		return nil, fmt.Errorf("read the configuration in use: %w", err)
	}
	return cfg, nil
}
