package backend

import (
	"context"
	"errors"
	"time"

	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
)

const (
	// setupTimeout is how long a planned move of a service address waits for calls
	// that are being set up over connections to it.
	setupTimeout      = 10 * time.Second
	setupPollInterval = 50 * time.Millisecond
)

// awaitCallSetups returns when no call is being set up over a connection to the
// service addresses of a node, or after setupTimeout. A front that does not
// answer counts as having none.
func (s *Backend) awaitCallSetups(ctx context.Context, node string) {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	for {
		setups := 0
		s.cfg.Hub.AskFronts(ctx, rpc.CallSetups, rpc.Encode(node), func(_ string, reply []byte) error {
			var n int
			err := rpc.Decode(reply, &n)
			setups += n
			return err
		})
		if setups += s.callSetups(node); setups == 0 && ctx.Err() == nil {
			return
		}
		select {
		case <-ctx.Done():
			s.cfg.Log.Warn("moving a service address although calls may be ringing on its connections", "node", node)
			return
		case <-time.After(setupPollInterval):
		}
	}
}

// callSetups counts at this node's front.
func (s *Backend) callSetups(node string) int {
	n, _ := s.cfg.Controller.State().Node(node)
	return s.cfg.Front.CallSetups(n.Service, n.Service6)
}

func (s *Backend) handleCallSetups(_ context.Context, from hub.Peer, payload []byte) ([]byte, error) {
	if from.Sender() != hub.FrontProcess {
		return nil, errors.New("count call setups: the sender is not a front")
	}
	var node string
	if err := rpc.Decode(payload, &node); err != nil {
		return nil, err
	}
	return rpc.Encode(s.callSetups(node)), nil
}
