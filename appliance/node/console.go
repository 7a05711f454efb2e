package node

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/config"
	"bellwether/appliance/console"
	"bellwether/appliance/sys/supervisor"
	"bellwether/controller/machine"
)

// consoleAgain is how long a console that ended waits before it begins again in
// the one process of a node.
const consoleAgain = 10 * time.Second

// Console runs the process of the terminal screens by SSH.
func (n *Node) Console(ctx context.Context) error {
	ctx, parent := supervisor.Attach(ctx)
	cfg, _, err := n.load("console")
	if err != nil {
		return err
	}
	n.yield()
	defer n.reloads(ctx)()
	return n.console(ctx, cfg, parent.Heart, n.readier(parent))
}

// yield lets calls come first: this process gets what they leave of the
// processors, and where memory runs out it is the one to end.
func (n *Node) yield() {
	const nice, first = 10, "1000"
	if err := unix.Setpriority(unix.PRIO_PGRP, 0, nice); err != nil {
		n.log.Warn("cannot lower the console's CPU priority", "err", err)
	}
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte(first), 0); err != nil {
		n.log.Warn("cannot raise the console's OOM score", "err", err)
	}
}

func (n *Node) console(ctx context.Context, cfg *config.Config, heart *machine.Heart, ready func()) error {
	return console.Run(ctx, console.Config{
		Listen: cfg.Console.Listen, Keys: cfg.Console.AuthorizedKeys, Idle: cfg.Console.Idle,
		DataDir: cfg.Node.DataDir, Socket: cfg.AdminSocket(), Version: n.Version, Log: n.log,
		Ready: ready, Heart: heart,
	})
}

// consoles keeps the console up in the one process of a node, which goes on
// without it.
func (n *Node) consoles(ctx context.Context, cfg *config.Config) {
	for {
		err := n.console(ctx, cfg, nil, func() {}) // a console that hangs is no reason to restart the calls' process
		if ctx.Err() != nil {
			return
		}
		n.log.Error("console exited and is restarting; the node is not affected", "pause", consoleAgain, "err", err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(consoleAgain):
		}
	}
}
