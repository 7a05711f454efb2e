// Package bench measures what a registration, a call or a message costs a
// cluster, and how long it takes. It starts a cluster of its own on loopback
// addresses, plays all phones of its subscribers, and loads the cluster at a
// fixed rate: an operation begins at its planned time, whatever became of those
// before it, and its latency counts from then.
//
// It says nothing about a running cluster, and tunes nothing. The phones repeat
// lost datagrams as RFC 3261 says, and an operation fails once; what the cluster
// refuses or does not answer is counted by cause, and is no error of a run.
//
// Failure modes: a cluster that does not start, and phones that cannot register
// before the measurement, are errors. Nothing is left of the cluster afterwards.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/controller/machine/quota"
	"bellwether/tui/statusline"
)

// Domain is the home domain of the subscribers.
const Domain = "bench.bellwether.test"

const (
	voters      = 3
	readyWithin = 30 * time.Second
	warmUp      = 3 * time.Second // at most; else as long as is measured
	registering = 256             // phones at a time, before calls and messages
	quotaPeriod = 20 * time.Millisecond
	importing   = 10_000  // subscribers at a time
	mostUsers   = 100_000 // beyond it users register again
)

// Options say what to measure.
type Options struct {
	Binary    string // the bellwether program
	Kind      Kind
	Rate      int           // operations a second
	AtOnce    int           // in place of Rate: so many are kept in progress, not counting calls that ring or talk
	Cores     float64       // that each node may use while it is measured, which needs root; 0: no limit
	For       time.Duration // how long is measured, after the warm-up
	Users     int           // subscribers; 0: one for each registration, 1000 for calls and messages
	Isolation string        // of the nodes: process or none
	Nodes     int           // 1 to 32; the second of two, and those after the third, join without a vote
	Err       io.Writer     // progress

	Host func(n int) netip.Addr // address of node n; nil: 127.0.1.n

	cgroups []string // by node
}

// Run measures. The error is that of ctx if it was interrupted.
func Run(ctx context.Context, o Options) (r Result, err error) {
	c, g, stop, err := o.open(ctx)
	if err != nil {
		return r, err
	}
	defer stop(&err)
	phones, err := o.provision(ctx, c, g.socket.port, o.users())
	if err != nil {
		return r, err
	}
	if o.Kind != Register {
		if err := o.register(ctx, g, phones); err != nil {
			return r, err
		}
	}
	if err := o.limit(c); err != nil {
		return r, err
	}
	return o.measure(ctx, c, g, phones)
}

// open starts a cluster, and opens the socket of its phones. stop removes both, and adds what
// goes wrong to an error.
func (o *Options) open(ctx context.Context) (c *localcluster.Cluster, g *generator, stop func(*error), err error) {
	s, err := listen()
	if err != nil {
		return nil, nil, nil, err
	}
	if c, err = o.cluster(); err != nil {
		return nil, nil, nil, errors.Join(err, s.close())
	}
	stop = func(err *error) {
		*err = errors.Join(*err, s.close(), c.Stop(), os.RemoveAll(c.Spec.Dir))
		for _, dir := range o.cgroups {
			*err = errors.Join(*err, os.Remove(dir))
		}
		if ctx.Err() != nil {
			*err = ctx.Err() // not what the interruption made of it
		}
	}
	if err = o.makeCgroups(); err == nil {
		fmt.Fprintf(o.Err, "Starting %s ...\n", count(o.Nodes, "node"))
		err = o.start(ctx, c)
	}
	if err != nil {
		stop(&err)
	}
	return c, &generator{socket: s}, stop, err
}

func (o *Options) makeCgroups() error {
	for o.Cores > 0 && len(o.cgroups) < o.Nodes {
		dir, err := quota.New(o.Cores, quotaPeriod)
		if err != nil {
			return err
		}
		o.cgroups = append(o.cgroups, dir)
	}
	return nil
}

// limit holds each node to its cores from now on.
func (o *Options) limit(c *localcluster.Cluster) error {
	for i, dir := range o.cgroups {
		for _, pid := range append(c.Nodes[i].Processes(""), c.Nodes[i].PID()) {
			if err := quota.Add(dir, pid); err != nil {
				return err
			}
		}
	}
	return nil
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// cluster writes the files of the cluster: each node has a worker of each kind.
func (o *Options) cluster() (*localcluster.Cluster, error) {
	if o.Host == nil {
		o.Host = func(n int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 1, byte(n)}) }
	}
	dir, err := os.MkdirTemp("", "bellwether-bench-")
	if err != nil {
		return nil, fmt.Errorf("make a directory for the cluster: %w", err)
	}
	spec := localcluster.Spec{
		Dir: dir, Binary: o.Binary, Domain: Domain, Isolation: o.Isolation,
		PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9790,
	}
	if o.Kind != storm { // what is measured is the machine, not the limits
		spec.Flood = []string{"per_source: 0", "per_phone: 0", "failures: 0", "strangers: 0"}
	}
	founders := 1
	if o.Nodes >= voters {
		founders = voters
	}
	for i := range founders {
		spec.Nodes = append(spec.Nodes, o.node(i+1))
	}
	c, err := localcluster.Create(spec)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return c, nil
}

// node describes the node of a number, from 1.
func (o *Options) node(number int) localcluster.NodeSpec {
	n := fmt.Sprint(number)
	return localcluster.NodeSpec{Name: "n" + n, Address: o.Host(number), Workers: []string{"p" + n, "i" + n, "s" + n}}
}

// start starts the nodes and waits until they serve, and all standbys are in sync.
func (o *Options) start(ctx context.Context, c *localcluster.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, readyWithin*time.Duration(1+o.Nodes-len(c.Nodes)))
	defer cancel()
	if err := c.Start(); err != nil {
		return err
	}
	if err := c.WaitReady(ctx); err != nil {
		return err
	}
	for len(c.Nodes) < o.Nodes {
		next := o.node(len(c.Nodes) + 1)
		next.Role = "worker"
		if _, err := c.Add(next); err != nil {
			return err
		}
		if err := c.WaitReady(ctx); err != nil {
			return err
		}
	}
	for o.Nodes > 1 {
		all, err := c.Nodes[0].Admin.Workers(ctx)
		if err == nil && !slices.ContainsFunc(all, func(w api.Worker) bool { return !w.Synced }) {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.New("the standbys are not in sync")
		case <-time.After(100 * time.Millisecond):
		}
	}
	return nil
}

// users is how many subscribers there are to be.
func (o *Options) users() int {
	switch {
	case o.Users > 0:
		return o.Users
	case o.Kind == Register:
		return min(mostUsers, o.operations())
	}
	return 1000
}

func (o *Options) warmUp() time.Duration { return min(warmUp, o.For) }

// operations is how many there are, those to warm up included.
func (o *Options) operations() int {
	return int((o.warmUp() + o.For).Seconds() * float64(o.Rate))
}

// provision makes the phones and their subscribers.
func (o *Options) provision(ctx context.Context, c *localcluster.Cluster, port, users int) (phones []*phone, err error) {
	var all []api.NewSubscriber
	for i := range users {
		p := newPhone(i, port, net.UDPAddrFromAddrPort(c.Nodes[i%len(c.Nodes)].P()))
		phones, all = append(phones, p), append(all, p.subscriber())
	}
	fmt.Fprintf(o.Err, "Adding %s ...\n", count(len(all), "subscriber"))
	for part := range slices.Chunk(all, importing) {
		if _, err := c.Nodes[0].Admin.ImportSubscribers(ctx, part); err != nil {
			return nil, err
		}
	}
	return phones, nil
}

// register registers all phones.
func (o *Options) register(ctx context.Context, g *generator, phones []*phone) error {
	fmt.Fprintf(o.Err, "Registering %s ...\n", count(len(phones), "phone"))
	err := g.complete(ctx, schedule{number: len(phones), atOnce: registering, begin: func(n int) *operation {
		return &operation{kind: Register, phone: phones[n]}
	}})
	if err != nil {
		return fmt.Errorf("register the phones: %w", err)
	}
	return nil
}

// complete runs operations that must all succeed.
func (g *generator) complete(ctx context.Context, s schedule) error {
	y := newTally(time.Time{}, time.Now().Add(time.Hour))
	err := <-g.run(ctx, s, y)
	for cause, n := range y.failed {
		return fmt.Errorf("%d of %d failed; %s", n, s.number, cause)
	}
	return err
}

// begin says which phones take part in an operation: of calls and messages, each
// of the first half with a random one of the second half, so that all pairs of nodes have traffic.
func (o *Options) begin(phones []*phone) func(n int) *operation {
	random := rand.New(rand.NewPCG(1, 1))
	return func(n int) *operation {
		if o.Kind == Register {
			return &operation{kind: Register, phone: phones[n%len(phones)]}
		}
		half := len(phones) / 2
		return &operation{kind: o.Kind, phone: phones[n%half], peer: phones[half+random.IntN(half)]}
	}
}

// measure loads the cluster, and looks at it when the measured time begins and ends.
func (o *Options) measure(ctx context.Context, c *localcluster.Cluster, g *generator, phones []*phone) (r Result, err error) {
	first := time.Now().Add(10 * time.Millisecond)
	from := first.Add(o.warmUp())
	y := newTally(from, from.Add(o.For))
	s := schedule{number: o.operations(), rate: o.Rate, first: first, begin: o.begin(phones)}
	if o.AtOnce > 0 {
		s.number, s.atOnce, s.last = math.MaxInt, o.AtOnce, y.to
	}
	loaded := g.run(ctx, s, y)
	line := statusline.New(o.Err)
	show := func() { y.show(line, first) }
	until(ctx, y.from, show)
	before := look(c)
	until(ctx, y.to, show)
	after := look(c)
	err = await(loaded, show)
	_ = line.End() // nobody reads
	if err != nil {
		return r, err
	}
	return o.result(len(phones), y, before, after), nil
}

// until waits for a time, and shows now and then how it goes.
func until(ctx context.Context, end time.Time, show func()) {
	for left := time.Until(end); left > 0 && ctx.Err() == nil; left = time.Until(end) {
		<-time.After(min(left, 200*time.Millisecond))
		show()
	}
}

// await waits for the end of a run, and shows now and then how it goes.
func await(ended <-chan error, show func()) error {
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(200 * time.Millisecond):
			show()
		}
	}
}
