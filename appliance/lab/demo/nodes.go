package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/tui/view"
)

// Session is what a screen needs of a running demo.
type Session struct {
	Admin      *api.Client   // of any node that is up
	ConfigFile string        // of the first node
	WebPage    func() string // at the node that Admin is connected to; nil: there is none
	Figures    func() string // the phones' counters in about 30 columns, or lines that say what to dial
	Nodes      view.Demo
}

const (
	startPollInterval = 50 * time.Millisecond
	statusTimeout     = time.Minute
)

// nodes kills and restarts the nodes of a demo (view.Demo). It is safe for concurrent use.
type nodes struct {
	cluster *localcluster.Cluster
	current atomic.Int32 // index of the node that dial tries first

	mu     sync.Mutex
	killed bool // at any time
	closed bool
}

// client connects to the node that it used last or, if that is down, to the next one.
func (ns *nodes) client() *api.Client {
	return api.Over("the demo's nodes", func(ctx context.Context) (net.Conn, error) {
		all, first := ns.cluster.Nodes, int(ns.current.Load())
		for i := range all {
			at := (first + i) % len(all)
			if conn, err := new(net.Dialer).DialContext(ctx, "unix", all[at].AdminSocket()); err == nil {
				ns.current.Store(int32(at))
				return conn, nil
			}
		}
		return nil, api.Errorf(api.Unreachable, "all nodes are down: U restarts the selected one")
	})
}

// status asks until a node answers, or none is running.
func (ns *nodes) status(ctx context.Context, admin *api.Client) (api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	for {
		st, err := admin.Status(ctx)
		if err == nil || ctx.Err() != nil || !ns.anyRunning() {
			return st, err
		}
		time.Sleep(startPollInterval)
	}
}

func (ns *nodes) anyRunning() bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return slices.ContainsFunc(ns.cluster.Nodes, (*localcluster.Node).Running)
}

// change calls f for a node, unless the demo is ending.
func (ns *nodes) change(name string, f func(*localcluster.Node) error) error {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	n := ns.cluster.Node(name)
	switch {
	case n == nil:
		return fmt.Errorf("the demo has no node %q", name)
	case ns.closed:
		return errors.New("the demo is ending")
	}
	return f(n)
}

// Kill sends SIGKILL to all processes of a node.
func (ns *nodes) Kill(name string) error {
	return ns.change(name, func(n *localcluster.Node) error {
		if !n.Running() {
			return fmt.Errorf("%s is already down", name)
		}
		ns.killed = true
		n.Kill()
		return nil
	})
}

// Restart starts a node that is down, and returns when its admin API answers.
func (ns *nodes) Restart(ctx context.Context, name string) error {
	var exited <-chan struct{}
	err := ns.change(name, func(n *localcluster.Node) error {
		if n.Running() {
			return fmt.Errorf("%s is already running", name)
		}
		err := n.Start()
		exited = n.Done()
		return err
	})
	if err != nil {
		return err
	}
	n := ns.cluster.Node(name)
	for {
		if _, err := n.Admin.Status(ctx); err == nil {
			return nil
		}
		select {
		case <-exited:
			return fmt.Errorf("%s exited while it started: %s", name, n.LogTail(1))
		case <-ctx.Done():
			return fmt.Errorf("wait for %s to start: %w", name, ctx.Err())
		case <-time.After(startPollInterval):
		}
	}
}

// close ends all changes. It returns the nodes that are down, and whether any was ever killed.
func (ns *nodes) close() (down []*localcluster.Node, killed bool) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.closed = true
	for _, n := range ns.cluster.Nodes {
		if ns.killed && !n.Running() {
			down = append(down, n)
		}
	}
	return down, ns.killed
}
