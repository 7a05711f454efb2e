package backend

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
)

const (
	// setupTimeout is how long a planned move or the return of a service address waits for calls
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
		if s.countAtFronts(ctx, rpc.CallSetups, node, s.cfg.Front.CallSetups) == 0 && ctx.Err() == nil {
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

// counter counts something at some service addresses of this node's front.
type counter func(addresses ...netip.Addr) int

// countAtFronts adds up what all fronts count at the service addresses of a node.
func (s *Backend) countAtFronts(ctx context.Context, method, node string, here counter) (sum int) {
	s.cfg.Hub.AskFronts(ctx, method, rpc.Encode(node), func(_ string, reply []byte) error {
		var n int
		err := rpc.Decode(reply, &n)
		sum += n
		return err
	})
	return sum + s.countHere(node, here)
}

func (s *Backend) countHere(node string, count counter) int {
	n, _ := s.cfg.Controller.State().Node(node)
	return count(n.Service, n.Service6)
}

// countHandler answers countAtFronts.
func (s *Backend) countHandler(count counter) hub.Handler {
	return func(_ context.Context, from hub.Peer, payload []byte) ([]byte, error) {
		if from.Sender() != hub.FrontProcess {
			return nil, errors.New("count at a service address: the sender is not a front")
		}
		var node string
		if err := rpc.Decode(payload, &node); err != nil {
			return nil, err
		}
		return rpc.Encode(s.countHere(node, count)), nil
	}
}
