package consensus

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"bellwether/controller/machine/virtual"
	"bellwether/controller/mesh"
	"bellwether/controller/mesh/meshtest"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
	"bellwether/packaging/testport"
)

func TestMain(m *testing.M) {
	// A question to raft that is in its queue when it ends is never answered.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/hashicorp/raft.(*deferError).Error"))
}

// simulate runs a test in virtual time, beside others, so that a slow machine causes no election.
// Every test with a cluster needs it. The sockets are virtual; the files are real.
func simulate(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, virtual.OnOneHost(test))
}

// cluster is some members in one process, each with its own mesh on
// 127.0.0.x and its own directory.
type cluster struct {
	t       testing.TB
	ca      *meshtest.CA
	dir     string
	members []Member
	running map[string]*member
	tweak   func(*Config)

	certificates func(node string) func() (*tls.Certificate, error) // nil: one for all the time
}

type member struct {
	*Controller
	mesh *mesh.Mesh
}

// newCluster starts n members and waits until they have an identity and agree
// on a leader.
func newCluster(t testing.TB, n int, tweak func(*Config)) *cluster {
	t.Helper()
	c := &cluster{tweak: tweak}
	c.begin(t, n)
	return c
}

// begin starts n members and waits until they have an identity and agree on a
// leader.
func (c *cluster) begin(t testing.TB, n int) {
	t.Helper()
	meshes := c.unfounded(t, n)
	for i, m := range c.members {
		c.startOn(m.Name, meshes[i])
	}
	for _, m := range c.running {
		c.await(m, func(s *state.State) bool { return s.ClusterID() == "c1" })
	}
}

// unfounded is n members that have their ports and nothing else.
func unfounded(t testing.TB, n int, tweak func(*Config)) (*cluster, []*mesh.Mesh) {
	t.Helper()
	c := &cluster{tweak: tweak}
	return c, c.unfounded(t, n)
}

func (c *cluster) unfounded(t testing.TB, n int) []*mesh.Mesh {
	t.Helper()
	c.t, c.ca, c.dir, c.running = t, meshtest.NewCA(t, "c1"), t.TempDir(), make(map[string]*member)
	port := testport.Reserve(t) // a member restarts at it
	meshes := make([]*mesh.Mesh, n)
	for i := range n {
		name := fmt.Sprintf("n%d", i+1)
		meshes[i] = c.listen(name, fmt.Sprintf("127.0.0.%d:%d", i+1, port))
		c.members = append(c.members, Member{Name: name, Addr: meshes[i].Addr().String()})
	}
	t.Cleanup(c.stop)
	return meshes
}

func (c *cluster) listen(name, addr string) *mesh.Mesh {
	c.t.Helper()
	cfg := c.ca.Config(c.t, name, addr)
	cfg.Machine = virtual.MachineOf(c.t)
	if c.certificates != nil {
		cfg.Certificate = c.certificates(name)
	}
	m, err := mesh.Listen(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	return m
}

func (c *cluster) config(name string, m *mesh.Mesh) Config {
	cfg := Config{
		Node: name, ClusterID: c.ca.ClusterID, DataDir: filepath.Join(c.dir, name), Members: c.members, Mesh: m,
		Machine: virtual.MachineOf(c.t),
		Init:    &state.Init{ClusterID: c.ca.ClusterID, Name: "test"},
		Log:     slog.New(slog.DiscardHandler),
	}
	if len(c.members) > 1 {
		// Most tests are not about elections; none should come in between.
		cfg.electionTimeout = 400 * time.Millisecond
	}
	if c.tweak != nil {
		c.tweak(&cfg)
	}
	return cfg
}

func (c *cluster) startOn(name string, m *mesh.Mesh) {
	c.t.Helper()
	ctl, err := Start(c.t.Context(), c.config(name, m))
	if err != nil {
		_ = m.Close()
		c.t.Fatal(err)
	}
	c.running[name] = &member{ctl, m}
}

// start starts a member again on its address and directory.
func (c *cluster) start(name string) *member {
	c.t.Helper()
	for _, m := range c.members {
		if m.Name == name {
			c.startOn(name, c.listen(name, m.Addr))
		}
	}
	return c.running[name]
}

// kill cuts a member's connections and ends it.
func (c *cluster) kill(name string) {
	c.t.Helper()
	m := c.running[name]
	delete(c.running, name)
	if err := m.mesh.Close(); err != nil {
		c.t.Error(err)
	}
	if m.cfg.Machine.Virtual != nil {
		// Raft never answers for an entry that it commits while it shuts down, and a goroutine
		// that waits for ever fails a test in virtual time. So the writes under way end first.
		time.Sleep(10 * time.Millisecond)
	}
	if err := m.Close(); err != nil {
		c.t.Error(err)
	}
}

func (c *cluster) stop() {
	for _, m := range c.members {
		if c.running[m.Name] != nil {
			c.kill(m.Name)
		}
	}
}

func (c *cluster) ctx() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), soak.Timeout(20*time.Second))
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) await(m *member, ok func(*state.State) bool) *state.State {
	c.t.Helper()
	s, err := m.Wait(c.ctx(), ok)
	if err != nil {
		c.t.Fatalf("%s: %v", m.cfg.Node, err)
	}
	return s
}

// leader waits until a running member serves as the leader.
func (c *cluster) leader() *member {
	c.t.Helper()
	var found *member
	eventually.True(c.t, pollTimeout, "a leader is elected", func() bool {
		for _, m := range c.running {
			if m.leader.serving.Load() {
				found = m
				return true
			}
		}
		return false
	})
	return found
}

func (c *cluster) followers() []*member {
	c.t.Helper()
	leader := c.leader()
	var followers []*member
	for _, m := range c.members {
		if f := c.running[m.Name]; f != nil && f != leader {
			followers = append(followers, f)
		}
	}
	return followers
}

var pollTimeout = soak.Timeout(20 * time.Second)

func (c *cluster) propose(m *member, cmd state.Command) state.Result {
	c.t.Helper()
	r, err := m.Propose(c.ctx(), cmd)
	if err != nil {
		c.t.Fatalf("propose %v on %s: %v", cmd, m.cfg.Node, err)
	}
	return r
}

// populate makes a node and n S-CSCF workers.
func (c *cluster) populate(n int) []state.GroupID {
	c.t.Helper()
	m := c.leader()
	c.propose(m, state.Command{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("127.0.0.1"), S: 6060}})
	var groups []state.GroupID
	for i := range n {
		r := c.propose(m, state.Command{PutWorker: &state.Worker{ID: fmt.Sprintf("s%d", i+1), Kind: state.SCSCF, Node: "n1"}})
		groups = append(groups, r.Group)
	}
	return groups
}

func encoded(t testing.TB, s *state.State) []byte {
	t.Helper()
	var buf bytes.Buffer
	if err := state.EncodeSnapshot(&buf, s); err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}
