//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
	"bellwether/cscf/role"
)

const (
	domain = "sim.test"
	// pace is the time between two probes of a lane, and so the resolution of an outage.
	pace = 100 * time.Millisecond
	// recoverWithin bounds each wait for the cluster.
	recoverWithin = 2 * time.Minute
	// byArrival is the bit of a seed that places users where they arrive, and so on the fast path.
	byArrival = 4
)

// setup is what a cluster is made from.
type setup struct {
	seed   uint64
	nodes  int
	method string // of routing
}

// cluster is the nodes with their network and their phones.
type cluster struct {
	setup
	t        *testing.T
	random   *rand.Rand // draws the faults
	net      *virtual.Network
	all      []*node // the members
	voters   int     // that the members must have
	machines []*node // also the removed ones
	spec     localcluster.Spec
	phones   *virtual.Host
	provider *virtual.Host // of the trunk
	office   *office       // nil: no trunk and no voicemail
	crowd    *crowd.Crowd
	story    *story
	load     sync.WaitGroup // of the crowd
	inFlight inFlight
	suffered int // faults
	running  sync.WaitGroup
	pager    pager
	killing  chan struct{} // is held around a kill on another goroutine: only one may be in synctest.Wait
	outages  []suffered
	restarts chan *node // that an upgrade asks for; nil: nodes take no part in upgrades

	twoNetworks bool
	private     bool            // the nodes have lanAddress
	parties     []*virtual.Host // of a chain
	syncCalls   bool
	diameter    config.Diameter
	pairs       []string                // the letters of further workers on n1 and n2
	editKind    func(*node, *role.Kind) // may be nil
	replicated  atomic.Int64            // writes to partner links of the size of a pending INVITE
}

func address(host int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(host)}) }

// start runs a cluster whose phones are registered, until the test ends.
func start(t *testing.T, s setup, story *story, options []func(*cluster)) *cluster {
	c := newCluster(t, s, story, options...)
	c.boot()
	c.openPhones(c.all)
	if c.office != nil {
		c.office.open()
	}
	time.Sleep(time.Second) // the partners have dialled each other
	return c
}

// newCluster returns a network without machines.
func newCluster(t *testing.T, s setup, story *story, options ...func(*cluster)) *cluster {
	c := &cluster{setup: s, voters: s.nodes, t: t, story: story, random: rand.New(rand.NewPCG(s.seed, 0)), net: virtual.NewNetwork(s.seed)}
	if text := os.Getenv("SIM_TRACE"); text != "" {
		c.net.Tap = story.trace(text)
	}
	trace := c.net.Tap
	c.net.Tap = func(from, to netip.AddrPort, data []byte) {
		if trace(from, to, data); (from.Port() == 7401 || to.Port() == 7401) && len(data) > 2000 {
			c.replicated.Add(1)
		}
	}
	for _, option := range options {
		option(c)
	}
	return c
}

// boot runs the nodes until the test ends.
func (c *cluster) boot() {
	c.create()
	c.t.Cleanup(c.stop)
	for _, n := range c.all {
		n.boot()
	}
	c.await("the cluster starts", c.healthy)
	c.set(state.TakeoversSetting, "1000")
	for _, k := range state.KindsWith(state.Default) {
		c.set(state.MethodSetting+string(k), c.method)
	}
	if c.seed&byArrival != 0 {
		c.set(state.PlacementSetting, state.PlaceByArrival)
	}
}

// tempDir is in memory where possible, since a sync takes real time.
func (c *cluster) tempDir() string {
	dir, err := os.MkdirTemp("/dev/shm", "bellwether-sim-")
	if err != nil {
		dir = c.t.TempDir()
	}
	c.t.Cleanup(func() { c.check(os.RemoveAll(dir)) })
	return dir
}

// create writes the nodes' real files: configuration, certificates, and later the Raft
// log and the call records.
func (c *cluster) create() {
	spec := localcluster.Spec{
		Dir: c.tempDir(), Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		Flood: []string{"per_source: 100000"}, // all phones are one source
	}
	for i := 1; i <= c.nodes; i++ {
		spec.Nodes = append(spec.Nodes, nodeSpec(i))
		spec.Nodes[i-1].Address = c.clusterAddress(address(i))
		if c.private {
			spec.Nodes[i-1].Address, spec.Nodes[i-1].Service = lanAddress(i), lanAddress(10+i)
		}
		if n := &spec.Nodes[i-1]; c.office != nil && i <= 2 {
			n.Workers = append(n.Workers, fmt.Sprint("v", i))
		}
	}
	for _, letter := range c.pairs {
		for i := range min(2, c.nodes) {
			spec.Nodes[i].Workers = append(spec.Nodes[i].Workers, fmt.Sprint(letter, i+1))
		}
	}
	files, err := localcluster.Create(spec)
	c.must(err)
	for _, f := range files.Nodes {
		n := c.addMachine(f)
		n.id, err = identity.Load(f.DataDir(), f.Name)
		c.must(err)
		c.all = append(c.all, n)
	}
	c.spec, c.phones = files.Spec, c.net.AddHost(address(100))
	if c.office != nil {
		c.provider = c.net.AddHost(address(101))
	}
}

func nodeSpec(i int) localcluster.NodeSpec {
	return localcluster.NodeSpec{
		Name: fmt.Sprint("n", i), Address: address(i), Service: address(10 + i),
		Workers: []string{fmt.Sprint("p", i), fmt.Sprint("i", i), fmt.Sprint("s", i)},
		Within:  []string{"simulation"}, // no port of this machine is tried
		Setup:   localcluster.EveryTransport(),
	}
}

func (c *cluster) addMachine(f *localcluster.Node) *node {
	cfg, err := config.Load(f.ConfigFile())
	c.must(err)
	return c.addHost(cfg)
}

// addHost returns a machine that is off.
func (c *cluster) addHost(cfg *config.Config) *node {
	at := cfg.Cluster.Address.Addr()
	cfg.Node.SyncCalls, cfg.WebCall.BalancerPort = c.syncCalls, 0 // the balancer has only real sockets
	if c.diameter.Host != "" {
		cfg.Diameter = c.diameter
	}
	n := &node{c: c, name: cfg.Node.Name, cfg: cfg, host: c.net.AddHost(at), processes: map[string]*virtual.Process{}}
	if c.twoNetworks {
		n.host.AddInterface(address(int(at.As4()[3])))
	}
	n.admin = api.Over(n.name, n.dialAdmin)
	c.machines = append(c.machines, n)
	return n
}

// reprovision gives the phones other nodes as proxies.
func (c *cluster) reprovision(proxies []*node) {
	ctx := c.t.Context()
	c.await("the cluster has recovered", c.healthy)
	c.endLoad("before the phones change their proxies")
	c.must(c.crowd.Settle(ctx))
	c.crowd.Unregister(ctx)
	c.must(errors.Join(c.inFlight.caller.Unregister(ctx), c.inFlight.callee.Unregister(ctx)))
	c.crowd.Close()
	c.inFlight.close()
	time.Sleep(pace)
	c.openPhones(proxies)
}

func (c *cluster) openPhones(proxies []*node) {
	ctx, admin := c.t.Context(), c.all[0].admin
	cfg := crowd.Config{
		Machine: machine.Machine{Virtual: c.phones.Start("phones")}, Local: address(100), Domain: domain, Password: "simulated",
		Calls: 3, Ringing: 5, Load: crowd.Load{Registrations: 2, Calls: 1}, Ordinary: true, Quiet: true, Pace: pace,
	}
	for i := range cfg.Needed() + 2 {
		cfg.Users = append(cfg.Users, fmt.Sprintf("user%02d", i))
	}
	for _, n := range proxies {
		cfg.Proxies = append(cfg.Proxies, n.proxy())
	}
	_, err := admin.ImportSubscribers(ctx, cfg.Subscribers())
	c.must(err)
	c.crowd, err = crowd.Open(cfg)
	c.must(err)
	c.openInFlight(cfg)
	c.register()
}

// register registers the crowd, and lays its lanes through every group.
func (c *cluster) register() {
	ctx, admin := c.t.Context(), c.all[0].admin
	c.must(c.crowd.Register(ctx))
	time.Sleep(pace) // every copy of the cluster state has the assignments
	c.must(c.crowd.Cover(ctx, func(ctx context.Context, aor string) ([]string, error) {
		u, err := admin.User(ctx, aor)
		if err != nil {
			return nil, err
		}
		return []string{u.PCSCF.Home, u.SCSCF.Home}, nil
	}))
}

// tellRefusals adds the newest error responses to the story, each with the cause that the cluster recorded.
func (c *cluster) tellRefusals() {
	for _, refused := range []bool{false, true} {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		page, _ := c.all[0].admin.Failures(ctx, api.FailureQuery{Refused: refused, Limit: 4}) // the node may be down
		cancel()
		for _, f := range page.Failures {
			c.story.tell("%s %.8s %s to %s: %d, %s %v", f.At.Format(timeFormat), f.CallID, f.Method, f.To, f.Status, f.Cause, f.Hops)
		}
	}
}

func (c *cluster) stop() {
	if c.t.Failed() {
		c.tellRefusals()
	}
	if c.t.Failed() || os.Getenv("SIM_TRACE") != "" {
		c.t.Logf("SIM_SEED=%d, %d nodes, method %s\n%v", c.seed, c.nodes, c.method, c.story)
	}
	for _, n := range c.machines {
		n.powerOff()
	}
	if c.crowd != nil {
		c.crowd.Close()
	}
	c.inFlight.close()
	if c.office != nil {
		c.office.close()
		c.provider.PowerOff()
	}
	c.phones.PowerOff()
	c.running.Wait()
	time.Sleep(5 * time.Minute) // time stops with the test, so the last timeouts have to pass before
}

// check may be called on any goroutine, must only on that of the test.
func (c *cluster) check(err error) {
	if c.t.Helper(); err != nil {
		c.t.Error(err)
	}
}

func (c *cluster) must(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) set(name, value string) {
	_, err := c.all[0].admin.Set(c.t.Context(), name, value)
	c.must(err)
}

// await polls until missing returns nil.
func (c *cluster) await(what string, missing func() error) {
	c.t.Helper()
	if err := poll(missing); err != nil {
		c.t.Fatalf("wait until %s: after %v: %v", what, recoverWithin, err)
	}
}

func poll(missing func() error) error {
	for until := time.Now().Add(recoverWithin); ; time.Sleep(2 * pace) {
		if err := missing(); err == nil || time.Now().After(until) {
			return err
		}
	}
}

func (n *node) status() (api.Status, error) {
	ctx, cancel := context.WithTimeout(n.c.t.Context(), 2*time.Second)
	defer cancel()
	return n.admin.Status(ctx)
}

// healthy says what is missing, on any node, until the cluster can bear the next fault.
func (c *cluster) healthy() error {
	for _, n := range c.all {
		st, err := n.status()
		if err == nil {
			err = c.complete(st)
		}
		if err != nil {
			return fmt.Errorf("%v says: %w", n, err)
		}
	}
	return nil
}

func (c *cluster) complete(st api.Status) error {
	if st.Leader == "" || len(st.Workers) < 3*len(c.servers()) {
		return errors.New("the leader or a worker is missing")
	}
	if voters := slices.DeleteFunc(slices.Clone(st.Nodes), func(n api.Node) bool { return !n.Votes }); len(voters) != c.voters || len(st.Nodes) != c.nodes {
		return fmt.Errorf("%d of %d nodes vote, want %d of %d", len(voters), len(st.Nodes), c.voters, c.nodes)
	}
	for _, n := range st.Nodes {
		if !n.Connected {
			return fmt.Errorf("node %s is down", n.Name)
		}
		// Its return would be a second fault for the phones on TCP.
		home := func(w api.Worker) bool { return w.ID == "p"+n.Name[1:] && w.Serving == w.ID }
		if n.Holder != "" && n.Holder != n.Name && slices.ContainsFunc(st.Workers, home) {
			return fmt.Errorf("the address of %s has yet to return to its P-CSCF", n.Name)
		}
	}
	if c.nodes > 1 {
		return crowd.Whole(st.Workers)
	}
	for _, w := range st.Workers {
		if !w.Connected || w.Serving == "" {
			return fmt.Errorf("worker %s is down", w.ID)
		}
	}
	return nil
}

// named returns the node of a name such as n2, or of a worker such as s2.
func (c *cluster) named(name string) *node {
	if i := slices.IndexFunc(c.all, func(n *node) bool { return n.name[1:] == name[1:] }); i >= 0 {
		return c.all[i]
	}
	return nil
}

func (c *cluster) leader() *node {
	var st api.Status
	c.await("the cluster is complete", func() (err error) { // a group may be returning by itself
		st, err = c.all[0].status()
		return errors.Join(err, c.complete(st))
	})
	return c.named(st.Leader)
}

// carryOut runs a plan at a node, as an operator would.
func (n *node) carryOut(kind, target string) error {
	return n.run(api.PlanRequest{Kind: kind, Target: target})
}

func (n *node) run(request api.PlanRequest) error {
	ctx, cancel := context.WithTimeout(n.c.t.Context(), recoverWithin)
	defer cancel()
	p, err := n.admin.Plan(ctx, request)
	if err != nil || len(p.Steps) == 0 {
		return err
	}
	r, err := n.admin.RunPlan(ctx, api.PlanRun{Request: p.Request, Basis: p.Basis}, nil)
	if err == nil && r.Result != api.Done {
		err = fmt.Errorf("%s %s: %s: %s", request.Kind, request.Target, r.Result, r.Error)
	}
	return err
}

// home says which group or service address is away from its node.
func (c *cluster) home() error {
	st, err := c.all[0].status()
	for _, w := range st.Workers {
		if w.Serving != w.ID {
			return fmt.Errorf("the group of %s is served by %q", w.ID, w.Serving)
		}
	}
	for _, n := range st.Nodes {
		if n.Holder != "" && n.Holder != n.Name {
			return fmt.Errorf("%s holds the address of %s", n.Holder, n.Name)
		}
	}
	return err
}

// giveBack brings every group and service address home, without the minute that this
// takes by itself.
func (c *cluster) giveBack() {
	c.await("everything is given back", func() error {
		err := c.home()
		if err == nil {
			return c.healthy()
		}
		for _, n := range c.all {
			err = errors.Join(err, n.carryOut(api.NodeGiveback, n.name))
		}
		return err
	})
}
