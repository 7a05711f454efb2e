package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
)

// Havoc says what Chaos does.
type Havoc struct {
	Kills int      // of each kind, one kind after the other; 0: worker processes and nodes at random for Options.For
	Kinds []string // those of Kinds(); nil: all. With Kills only
	Load  string   // what the phones do meanwhile: one of Loads(); "": light
	Seed  uint64   // chooses what is killed; 0: any
}

// check says what is wrong with it.
func (h Havoc) check() error {
	if _, ok := stakes[h.Load]; !ok {
		return fmt.Errorf("the load %.40q is not one of %s", h.Load, strings.Join(Loads(), ", "))
	}
	for _, k := range h.Kinds {
		if !slices.Contains(Kinds(), k) {
			return fmt.Errorf("the kind of fault %.40q is not one of %s", k, strings.Join(Kinds(), ", "))
		}
	}
	return nil
}

// stake is what there is to lose at each fault.
type stake struct {
	users, confirmed, ringing int
	load                      crowd.Load
	pace                      time.Duration // of the phones that measure the outage; 0: the crowd's own
	habits                    []phone.Habit // of the phones on TCP, TLS and WebSocket; each adds six calls a second to a fault
}

// crowd is what the phones are told of it.
func (s stake) crowd() crowd.Config {
	return crowd.Config{
		Calls: s.confirmed, Ringing: s.ringing, Load: s.load, Pace: s.pace,
		Standing: s.load != (crowd.Load{}), Quiet: s.load != (crowd.Load{}),
	}
}

var stakes = map[string]stake{
	"light": {users: 48, confirmed: 8, ringing: 5, habits: phone.Habits()},
	// What the figures of docs/reference/benchmarks.md are taken at.
	"standard": {users: 544, confirmed: 200, ringing: 20, load: crowd.Load{Registrations: 50, Calls: 20}, habits: phone.Habits()},
}

// Loads are the names of what the phones can do.
func Loads() []string { return []string{"light", "standard"} }

const (
	// wholeWithin is how long the cluster may take until every pair is in sync
	// again.
	wholeWithin = 2 * time.Minute
	chaosFor    = time.Minute // without Options.For
)

// Toll is what Chaos found.
type Toll struct {
	crowd.Figures
	Seed        uint64                   `json:"seed"`
	Load        string                   `json:"load"`
	Work        crowd.Done               `json:"work"`    // what the load came to
	Seconds     float64                  `json:"seconds"` // in which it did
	Kinds       map[string]crowd.Figures `json:"kinds"`   // by kind of fault
	Interrupted bool                     `json:"interrupted"`

	WebCallsLost int   `json:"web_calls_lost"`
	WebGapMSP95  int64 `json:"web_gap_ms_p95"` // of each fault's longest gap in a visitor's audio
}

// Chaos runs a cluster of three nodes and breaks it, one fault after the
// other, each when everything is whole again, with phones that say what that
// cost. Faults begin until o.For has passed or, with o.Chaos.Kills, there were
// as many of each kind; the last one is judged to its end. When ctx ends it
// prints what there is. It returns ErrFailed if anything was lost.
func Chaos(ctx context.Context, o Options) (err error) {
	if o.For == 0 {
		o.For = chaosFor
	}
	if o.Chaos.Load == "" {
		o.Chaos.Load = Loads()[0]
	}
	if err := o.Chaos.check(); err != nil {
		return err
	}
	if o.Chaos.Seed == 0 {
		o.Chaos.Seed = 1 + uint64(rand.Uint32()) // every reader of JSON knows it exactly
	}
	c, done, err := o.cluster(true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	t, err := o.havoc(ctx, c)
	t.Interrupted = ctx.Err() != nil
	if err != nil && t.Faults == 0 {
		return err
	}
	if err != nil && !t.Interrupted {
		t.Failures = append(t.Failures, err.Error())
	}
	if err := o.printToll(t); err != nil {
		return err
	}
	if len(t.Failures) > 0 {
		return fmt.Errorf("%w: %s", ErrFailed, strings.Join(t.Failures, "; "))
	}
	return nil
}

// printToll writes what was found as asked.
func (o Options) printToll(t Toll) error {
	if o.JSON {
		return json.NewEncoder(o.Out).Encode(t)
	}
	_, err := fmt.Fprintf(o.Out, "%d faults (seed %d): outage %d ms (median), %d ms (99th percentile), %d ms at most\nlost: %d registrations, %d confirmed calls, %d ringing calls\n",
		t.Faults, t.Seed, t.OutageMSP50, t.OutageMSP99, t.OutageMSMax, t.RegistrationsLost, t.ConfirmedLost, t.RingingLost)
	fmt.Fprintf(o.Out, "web calls: %d lost; audio gap %d ms (95th percentile)\n", t.WebCallsLost, t.WebGapMSP95)
	for _, k := range kinds {
		if f, ok := t.Kinds[k.name]; ok {
			fmt.Fprintf(o.Out, "  %-7s %3d: %d, %d, %d ms; lost: %d, %d, %d\n",
				k.name, f.Faults, f.OutageMSP50, f.OutageMSP99, f.OutageMSMax, f.RegistrationsLost, f.ConfirmedLost, f.RingingLost)
		}
	}
	fmt.Fprint(o.Out, t.Transports.Table())
	for _, s := range t.Failures {
		fmt.Fprintln(o.Out, " ", s)
	}
	return err
}

// havoc breaks the cluster as often as it is to be broken.
func (o Options) havoc(ctx context.Context, c *localcluster.Cluster) (t Toll, err error) {
	say := func(format string, args ...any) { fmt.Fprintf(o.Err, format+"\n", args...) }
	t.Seed, t.Load, t.Kinds = o.Chaos.Seed, o.Chaos.Load, map[string]crowd.Figures{}
	say("Starting three nodes on %v, %v and %v ...", o.host(1), o.host(2), o.host(3))
	if err := c.Start(); err != nil {
		return t, err
	}
	wctx, cancel := context.WithTimeout(ctx, readyWithin)
	err = c.WaitReady(wctx)
	cancel()
	if err != nil {
		return t, err
	}
	s := stakes[o.Chaos.Load]
	if o.stake != nil {
		s = *o.stake
	}
	say("Registering %d phones, %d confirmed calls, %d ringing calls, %.0f registrations and %.0f calls per second; seed %d ...",
		s.users, s.confirmed, s.ringing, s.load.Registrations, s.load.Calls, o.Chaos.Seed)
	phones, err := o.crowd(ctx, c, s)
	if err != nil {
		return t, err
	}
	defer phones.Close()
	web, err := newWeb(ctx, c)
	if err != nil {
		return t, err
	}
	visitors := &webStake{web: web}
	defer visitors.close()
	var work sync.WaitGroup
	defer work.Wait()
	lctx, stop := context.WithCancel(ctx)
	defer stop()
	began := time.Now()
	work.Go(func() { phones.Work(lctx) })

	var verdicts []crowd.Verdict
	by := map[string][]crowd.Verdict{}
	b := &breaker{Cluster: c, phones: phones, visitors: visitors, random: rand.New(rand.NewPCG(o.Chaos.Seed, 0))}
	next := o.Chaos.plan(began.Add(o.For), b.random)
	for n := 1; ctx.Err() == nil; n++ {
		k, left := next()
		if k == nil {
			break
		}
		v, verr := b.suffer(ctx, k)
		if verr != nil {
			err = verr
			break
		}
		verdicts, by[k.name] = append(verdicts, v), append(by[k.name], v)
		say("%4d %-34s outage %4d ms; lost: %d registrations, %d confirmed calls, %d ringing calls%s",
			n, v.Name, v.Outage.Milliseconds(), v.RegistrationsLost, v.ConfirmedLost, v.RingingLost, left)
		say("     %s", crowd.SumTransports(v).Line())
		for _, f := range v.Failures {
			say("     %s", f)
		}
	}
	stop()
	work.Wait()
	t.Figures, t.Work, t.Seconds = crowd.Sum(verdicts), phones.Done(), time.Since(began).Seconds()
	visitors.addTo(&t)
	for name, all := range by {
		t.Kinds[name] = crowd.Sum(all)
	}
	return t, err
}

// plan chooses one fault after the other; nil when there were enough.
func (h Havoc) plan(until time.Time, random *rand.Rand) func() (k *kind, left string) {
	if h.Kills == 0 {
		return func() (*kind, string) {
			if !time.Now().Before(until) {
				return nil, ""
			}
			return &kinds[random.IntN(2)], ""
		}
	}
	var all []*kind
	for i := range kinds {
		if name := kinds[i].name; slices.Contains(h.Kinds, name) || len(h.Kinds) == 0 && name != "none" {
			all = append(all, &kinds[i])
		}
	}
	n := 0
	return func() (*kind, string) {
		if n == h.Kills*len(all) {
			return nil, ""
		}
		k := all[n/h.Kills]
		n++
		return k, fmt.Sprintf("; %d to go", h.Kills*len(all)-n)
	}
}

// crowd registers the phones.
func (o Options) crowd(ctx context.Context, c *localcluster.Cluster, s stake) (*crowd.Crowd, error) {
	const password = "of nobody else"
	cfg := s.crowd()
	cfg.Domain, cfg.Password, cfg.Local, cfg.Ordinary = Domain, password, o.host(1), true
	for i := range s.users {
		cfg.Users = append(cfg.Users, user(i))
	}
	admin := c.Nodes[0].Admin
	if _, err := admin.ImportSubscribers(ctx, cfg.Subscribers()); err != nil {
		return nil, err
	}
	for name, value := range map[string]string{
		"ha.takeovers_per_hour": "1000",   // as many as there will be, and more than an operator would stand
		"ha.giveback":           "manual", // when everything is whole again, and not in the middle of the next fault
	} {
		if _, err := admin.Set(ctx, name, value); err != nil {
			return nil, err
		}
	}
	cfg.Proxies = []netip.AddrPort{}
	for _, n := range c.Nodes {
		cfg.Proxies = append(cfg.Proxies, n.P())
	}
	phones, err := crowd.Open(cfg)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(phones.Register(ctx), phones.Cover(ctx, func(ctx context.Context, aor string) ([]string, error) {
		u, err := admin.User(ctx, aor)
		return []string{u.PCSCF.Home, u.SCSCF.Home}, err
	}), o.addStreams(ctx, phones, c.Nodes[0], s.habits)); err != nil {
		phones.Close()
		return nil, err
	}
	return phones, nil
}

// addStreams adds phones on TCP, TLS and WebSocket with the habits of real ones.
func (o Options) addStreams(ctx context.Context, phones *crowd.Crowd, n *localcluster.Node, habits []phone.Habit) error {
	cfg, err := config.Load(n.ConfigFile())
	if err != nil {
		return err
	}
	s := crowd.Streams{Prefix: "stream", Ports: crowd.PortsOf(cfg), Habits: habits, Seed: o.Chaos.Seed, Wait: crowd.BriefWait}
	return phones.AddStreams(ctx, s, func(all []api.NewSubscriber) error {
		_, err := n.Admin.ImportSubscribers(ctx, all)
		return err
	})
}
