package bench

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/tui/statusline"
)

const storm Kind = "storm"

// Phones beside those of the storm.
const (
	talkers      = 400 // are registered before, and call each other
	unregistered = 10  // make every second emergency call
)

// Storm describes the morning after a power cut. Of its Options, Users is the number of phones
// that register at once, Rate that of calls a second meanwhile, and For how long it may last.
type Storm struct {
	Options
	Rebooted bool // the cluster still has the phones' registrations
	Lamps    int  // busy lamps that each phone subscribes to when it is registered
	Kill     bool // the leader's node is killed when half of the phones are registered
}

// Run measures. The error is that of ctx if it was interrupted.
func (o Storm) Run(ctx context.Context) (r StormResult, err error) {
	o.Kind = storm
	c, g, stop, err := o.open(ctx)
	if err != nil {
		return r, err
	}
	defer stop(&err)
	l, err := o.prepare(ctx, c, g)
	if err != nil {
		return r, err
	}
	leader := c.Node(c.Leader(ctx))
	survivor := c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
	before, err := disruptionsAt(ctx, c, survivor)
	if err != nil {
		return r, err
	}
	if o.Kill {
		l.halfway = func() { go leader.Kill() }
	}
	first := time.Now()
	l.start(g, first)
	line := statusline.New(o.Err)
	err = await(g.run(ctx, l, newTally(first, first.Add(o.For))), func() { l.show(line) })
	_ = line.End() // nobody reads
	if err != nil {
		return r, err
	}
	after, err := disruptionsAt(ctx, c, survivor)
	if err != nil {
		return r, err
	}
	r = l.result
	r.Failovers, r.Elections, r.LapsedLeases = after.epochs-before.epochs, after.term-before.term, after.lapses-before.lapses
	r.Memory = look(c).memory
	if o.Kill && r.Registered >= r.Phones/2 {
		r.Killed = leader.Name
		r.Lost, err = o.unreachable(ctx, g, l)
	}
	return r, err
}

// prepare makes the cluster what it was before the power cut.
func (o Storm) prepare(ctx context.Context, c *localcluster.Cluster, g *generator) (*stormLoad, error) {
	phones, err := o.provision(ctx, c, g.socket.port, unregistered+talkers+o.Users)
	if err != nil {
		return nil, err
	}
	ip := net.IPv4(127, 63, 0, 1) // the provider answers like a phone
	provider := &phone{user: "112", at: fmt.Sprintf("%v:%d", ip, g.socket.port), from: source(ip)}
	if err := addTrunk(ctx, c.Nodes[0].Admin, provider); err != nil {
		return nil, err
	}
	l := &stormLoad{Storm: o, provider: provider, unregistered: phones[:unregistered], talkers: phones[unregistered:][:talkers], phones: phones[unregistered+talkers:]}
	registered := l.talkers
	if o.Rebooted {
		registered = phones[unregistered:]
	}
	if err := o.register(ctx, g, registered); err != nil {
		return nil, err
	}
	return l, o.limit(c)
}

func addTrunk(ctx context.Context, admin *api.Client, provider *phone) error {
	trunk := api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.Transport, trunk.Number = "provider", provider.at, "udp", "+4930555010"
	trunk.Relay, trunk.ProbeSeconds = "never", 0
	_, err := admin.Set(ctx, "dial.emergency_numbers", provider.user)
	if err == nil {
		_, err = admin.PutTrunk(ctx, api.TrunkChange{Settings: trunk})
	}
	if err == nil {
		_, err = admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: "emergency", Trunk: trunk.Name}}})
	}
	if err != nil {
		return fmt.Errorf("add a trunk for emergency calls: %w", err)
	}
	return nil
}

// disruptions are counters that stand still in a healthy cluster.
type disruptions struct{ epochs, term, lapses uint64 }

func disruptionsAt(ctx context.Context, c *localcluster.Cluster, asked *localcluster.Node) (d disruptions, err error) {
	st, err := asked.Admin.Status(ctx)
	if err != nil {
		return d, err
	}
	d.term = st.Term
	for _, w := range st.Workers {
		d.epochs += w.Epoch
	}
	for _, n := range c.Nodes {
		log, err := os.ReadFile(n.LogFile())
		if err != nil {
			return d, fmt.Errorf("read the log of node %s: %w", n.Name, err)
		}
		for range bytes.Count(log, []byte("no lease")) {
			d.lapses++
		}
	}
	return d, nil
}

// unreachable sends a MESSAGE to each phone whose registration was acknowledged, and counts
// those that fail.
func (o Storm) unreachable(ctx context.Context, g *generator, l *stormLoad) (int, error) {
	const atOnce = 16 // no overload
	_, _ = fmt.Fprintf(o.Err, "Sending a message to %s ...\n", count(len(l.registered), "phone"))
	y := newTally(time.Time{}, time.Now().Add(time.Hour))
	err := <-g.run(ctx, schedule{number: len(l.registered), atOnce: atOnce, begin: func(n int) *operation {
		return &operation{kind: Message, phone: l.talkers[n%talkers], peer: l.registered[n]}
	}}, y)
	return y.offered - y.done, err
}
