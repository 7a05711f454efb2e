package joining

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"

	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// cluster is a Cluster without Raft. Nodes n1 and n2 vote; n1 has the worker s1.
type cluster struct {
	state   *state.State
	members *membership.Watcher

	mu      sync.Mutex
	failure error  // of each change
	up      string // the other node that is up
}

func newCluster(t testing.TB) *cluster {
	t.Helper()
	var first []state.Member
	for _, m := range list {
		first = append(first, state.Member{Name: m.Name, Addr: m.Addr})
	}
	st, results := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "c1", Name: "Lab", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n1", ClusterAddr: list[0].Addr, Service: netip.MustParseAddr("192.0.2.11"), P: 5060, I: 5062, S: 5064, Domain: "example.test"}},
		{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "n1"}},
	})
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	return &cluster{state: st, members: membership.NewWatcher(membership.Initial(first))}
}

func (c *cluster) State() *state.State             { return c.state }
func (c *cluster) Membership() *membership.Watcher { return c.members }
func (c *cluster) Voters() []string                { return []string{"n1", "n2"} }
func (c *cluster) CatchUp(context.Context) error   { return nil }

func (c *cluster) ChangeMembership(_ context.Context, change membership.Change) (state.Membership, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure != nil {
		return state.Membership{}, c.failure
	}
	next, err := change.Apply(c.members.Get())
	if err == nil {
		c.members.Set(next)
	}
	return next, err
}

func (c *cluster) dial(_ context.Context, _, node, _ string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if node != c.up {
		return nil, syscall.ECONNREFUSED
	}
	conn, _ := net.Pipe()
	return conn, nil
}

// members is a membership by which another node finds the founder.
func (f *founder) members() state.Membership {
	return membership.Initial([]state.Member{{Name: "n1", Addr: f.addr.String()}})
}

func (c *cluster) CheckVersion(context.Context, state.Command) error { return nil }
