package joining

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"time"

	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/consensus"
	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const (
	lookForKey  = time.Second
	maxKeyPause = 30 * time.Second // between two rounds of requests
)

// mayHoldKey reports whether a node gets the CA key: a voter, or any node that may succeed the only voter.
func mayHoldKey(m state.Membership, voters []string, node string) bool {
	member, ok := m.Member(node)
	sole := len(voters) == 1 && (m.Voters == 1 || len(m.Members) == 2) // else promotions are about to follow
	return ok && (slices.Contains(voters, node) || sole && member.Status == state.MemberActive)
}

func (s *Server) shareKey(ctx context.Context, peer string) (reply, error) {
	if peer == "" || !mayHoldKey(Latest(ctx, s.Cluster), s.Cluster.Voters(), peer) {
		return reply{}, refusef("not_a_voter", "only a voter gets the CA key")
	}
	ca, err := pki.LoadCA(s.Book.Dir)
	if err != nil {
		return reply{}, err
	}
	s.Log.Info("sent the CA key", "to", peer)
	key, lifetime, err := ca.Export()
	return reply{Key: key, Lifetime: lifetime}, err
}

// KeyCopy fetches and deletes a node's copy of the CA key.
type KeyCopy struct {
	DataDir string
	Node    string
	Cluster Cluster
	Dial    func(ctx context.Context, addr, node, alpn string) (net.Conn, error)
	Host    machine.Machine
	Log     *slog.Logger
}

// Await returns nil when the node has the CA key, from another node or from an operator.
func (k KeyCopy) Await(ctx context.Context) error {
	var next time.Time
	for pause := lookForKey / 2; !Founder(identity.CADir(k.DataDir)); {
		if m := k.Cluster.Membership().Get(); !time.Now().Before(next) && mayHoldKey(m, k.Cluster.Voters(), k.Node) {
			if k.fetch(ctx, m) {
				break
			}
			next, pause = time.Now().Add(pause), min(2*pause, maxKeyPause)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-cadence.After(lookForKey):
		}
	}
	return nil
}

func (k KeyCopy) fetch(ctx context.Context, m state.Membership) bool {
	for _, other := range Others(m, k.Node) {
		rep, err := askMember(ctx, k.Dial, other, request{Ask: askKey})
		if err != nil {
			continue // the node is down, or lacks the key
		}
		if err := pki.ImportCA(identity.CADir(k.DataDir), identity.Dir(k.DataDir), rep.Key, rep.Lifetime); err != nil {
			k.Log.Error("save the CA key", "from", other.Name, "err", err)
			continue
		}
		k.Log.Info("received the CA key", "from", other.Name)
		return true
	}
	return false
}

// IsAt reports whether a member has the CA key. Only such a node serves the protocol.
func (k KeyCopy) IsAt(ctx context.Context, node string) bool {
	if node == k.Node {
		return Founder(identity.CADir(k.DataDir))
	}
	asked := slices.DeleteFunc(Others(k.Cluster.Membership().Get(), k.Node), func(m Member) bool { return m.Name != node })
	return slices.Contains(probeAll(ctx, asked, func(ctx context.Context, m Member) (net.Conn, error) {
		return k.Dial(ctx, m.Addr, m.Name, Protocol)
	}), nil)
}

// Delete removes the CA key from a node that was removed, unless that may be the last copy.
func (k KeyCopy) Delete(ctx context.Context) error {
	dir := identity.CADir(k.DataDir)
	if !Founder(dir) {
		return nil
	}
	root, err := pki.LoadCACert(identity.Dir(k.DataDir))
	if err != nil {
		return err
	}
	cluster, err := pki.ClusterOf(root)
	if err != nil {
		return err
	}
	// Only a node with the key serves the protocol. This node's certificate is revoked by now.
	results := probeAll(ctx, Others(k.Cluster.Membership().Get(), k.Node), func(ctx context.Context, m Member) (net.Conn, error) {
		return mesh.Stranger(ctx, k.Host, m.Addr, cluster.ID, sha256.Sum256(root.Raw), Protocol)
	})
	if !slices.Contains(results, nil) {
		return fmt.Errorf("no other node with the CA key answers; move %s into the data directory of a voter that lacks it, or delete it", dir)
	}
	return os.RemoveAll(dir)
}

// probeAll connects to all members at once, and returns the results in any order.
func probeAll(ctx context.Context, members []Member, dial func(context.Context, Member) (net.Conn, error)) (results []error) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	done := make(chan error)
	for _, m := range members {
		go func() {
			c, err := dial(ctx, m)
			if err == nil {
				_ = c.Close()
			}
			done <- err
		}()
	}
	for range members {
		results = append(results, <-done)
	}
	return results
}

// checkNotRevoked keeps a node that was removed while it was down from renewing with its own
// copy of the CA key.
func (r *Renewer) checkNotRevoked(ctx context.Context, m state.Membership) error {
	if r.Dial == nil {
		return nil
	}
	results := probeAll(ctx, Others(m, r.Node), func(ctx context.Context, m Member) (net.Conn, error) {
		return r.Dial(ctx, m.Addr, m.Name, consensus.APIProtocol)
	})
	if errors.Is(errors.Join(results...), mesh.ErrRevoked) {
		return consensus.ErrRemoved
	}
	return nil
}
