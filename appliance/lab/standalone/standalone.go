// Package standalone is the command webcall serve: it makes a node that only takes web calls
// from flags and an optional file, and runs it as a child process.
//
// The node is an ordinary one, without a standby. Its directory has its data and the
// configuration that it runs with.
//
// Invariants: one command at a time uses a directory; settings that are refused are not stored.
//
// Failure modes: a temporary directory is removed at the end, so visitors' messages are reported
// as they arrive. If this process is killed, the node ends its calls and stops.
package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/webproxy"
	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall"
)

// DirPattern matches the name of the node's temporary directory.
const DirPattern = "bellwether-webcall-*"

// Options describe the node.
type Options struct {
	Binary string            // the bellwether program
	File   string            // a configuration; "": the one in Dir, if there is one
	Dir    string            // absolute; "": node.data_dir of File, or else a temporary one
	Keys   map[string]string // for config.Override
	Group  GroupFlags

	Found   func(*config.Config) error // makes the certificates of a new node
	Ready   func(Node) error           // called whenever the node has begun to take calls
	Message func(cdr.Missed)           // gets the visitors' messages that will be discarded
	Log     io.Writer                  // gets the node's warnings and errors
}

// Node is a node that takes calls.
type Node struct {
	URL          string `json:"url"` // of the page
	Snippet      string `json:"snippet"`
	Registration string `json:"registration,omitempty"` // as api.WebProxy has it
	SelfSigned   bool   `json:"self_signed"`            // browsers warn of the certificate
	Config       string `json:"config"`                 // for other commands
	Temporary    bool   `json:"temporary"`              // nothing is kept

	Unanswered bool           `json:"-"` // the registration has no result yet
	Upstream   string         `json:"-"` // where a reverse proxy forwards to; "" if none is needed
	Groups     int            `json:"-"`
	Settings   config.WebCall `json:"-"`
}

// Run serves until ctx ends.
func Run(ctx context.Context, o Options) (err error) {
	text, err := o.readFile()
	if err != nil {
		return err
	}
	r := run{Options: o, temporary: o.Dir == "", messages: messages{}}
	if r.temporary {
		tmp, failure := os.MkdirTemp("", DirPattern)
		if failure != nil {
			return fmt.Errorf("make a directory for the node: %w", failure)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
		r.Dir = filepath.Join(tmp, "n1")
	}
	cfg, err := r.configure(ctx, text)
	if err != nil {
		return err
	}
	lock, err := claim(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	if err := r.install(cfg); err != nil {
		return err
	}
	for {
		err, before := r.serve(ctx, cfg), cfg.Located
		if err == nil || webproxy.Locate(ctx, cfg) != nil || cfg.Located == before {
			return err
		}
	}
}

// run is one run of the command.
type run struct {
	Options
	temporary bool
	messages  messages
}

// serve runs the node until ctx ends, or the node exits.
func (r *run) serve(ctx context.Context, cfg *config.Config) error {
	p, err := startProcess(ctx, r.Binary, cfg.File)
	if err != nil {
		return err
	}
	defer r.reportMessages()
	defer p.stop()
	node, err := r.prepare(p.running, cfg)
	if err == nil {
		err = r.Ready(node)
		p.logTo(r.Log)
	}
	for tick := time.Tick(time.Second); err == nil; r.reportMessages() {
		select {
		case <-p.running.Done():
			err = p.running.Err()
		case <-tick:
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case p.running.Err() != nil:
		return fmt.Errorf("the node has exited: %s", p.problems())
	case errors.Is(err, errNotReady):
		return fmt.Errorf("%w: %s", err, p.problems())
	}
	return err
}

var errNotReady = errors.New("the proxy does not start")

// prepare waits for the proxy, and gives it the group of the flags.
func (r *run) prepare(ctx context.Context, cfg *config.Config) (Node, error) {
	admin := api.New(cfg.AdminSocket())
	defer admin.Close()
	proxy, err := webproxy.Await(ctx, admin)
	if err != nil {
		return Node{}, errNotReady
	}
	if err := r.Group.store(ctx, admin, r.Dir); err != nil {
		return Node{}, err
	}
	groups, err := admin.AgentGroups(ctx)
	name := ""
	for _, g := range groups {
		if name == "" || g.Name == webproxy.DefaultGroup {
			name = g.Name
		}
	}
	return Node{
		URL: proxy.URL, Snippet: webproxy.Snippet(proxy.URL, cmp.Or(name, webproxy.DefaultGroup)), Registration: proxy.Registration,
		SelfSigned: cfg.WebCall.TLS && cfg.TLS.Certificate == config.BuiltIn, Config: cfg.File, Temporary: r.temporary,
		Unanswered: proxy.Registration == webcall.Registering, Groups: len(groups), Settings: cfg.WebCall, Upstream: upstream(cfg),
	}, err
}

func (r *run) reportMessages() {
	if r.temporary {
		r.messages.read(r.Dir, r.Message)
	}
}

func upstream(cfg *config.Config) string {
	own := "http://" + netip.AddrPortFrom(cfg.WebCallAddress(), cfg.WebCall.Port).String() + "/"
	if w := cfg.WebCall; w.TLS || w.URL == "" || w.URL == own {
		return ""
	}
	return own
}
