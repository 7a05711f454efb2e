package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/webproxy"
	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
)

// followAddress locates a standalone node. Its context ends when the node needs another address,
// and finish then returns why: whoever runs the node starts it again.
func followAddress(ctx context.Context, cfg *config.Config, current func() *config.Config) (_ context.Context, finish func() error, err error) {
	if err := webproxy.Locate(ctx, cfg); err != nil || !webproxy.Automatic(cfg) {
		return ctx, func() error { return nil }, err
	}
	ctx, cancel := context.WithCancel(ctx)
	changed := make(chan error, 1)
	go func() {
		defer cancel()
		admin := api.New(cfg.AdminSocket())
		defer admin.Close()
		changed <- webproxy.Watch(ctx, current, func() bool {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			status, err := admin.WebCalls(ctx)
			return err == nil && len(status.Calls) == 0
		})
	}()
	return ctx, func() error { cancel(); return <-changed }, nil
}

// beforeStop hands the node's work over. Only its own restart would continue the calls of a standalone node.
func (n *Node) beforeStop(cfg *config.Config) {
	if cfg.Standalone && !n.restarting() {
		admin := api.New(cfg.AdminSocket())
		defer admin.Close()
		if err := errors.Join(os.WriteFile(cfg.StoppingFile(), nil, 0o600), webproxy.HangUp(admin)); err != nil {
			n.log.Warn("end the web calls", "err", err)
		}
	}
	if isController(cfg) {
		leave(filepath.Join(cfg.Node.RunDir, rpc.SocketName), n.log)
	}
}

// identityError replaces the advice for a damaged certificate where there is no other node to ask.
func identityError(cfg *config.Config, err error) error {
	if cause := errors.Unwrap(err); cfg.Standalone && cause != nil && !errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("read the node's certificates: %w; 'bellwether backup restore --node-only' brings them back", cause)
	}
	return err
}
