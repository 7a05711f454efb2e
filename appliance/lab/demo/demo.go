// Package demo runs a cluster of three real nodes on this machine, with a
// hundred subscribers and built-in phones that register and call each other
// until it is told to stop. It judges every call from the phones: answered,
// ended in order, and the far end's tone heard on both sides.
// Office runs the example of an office there instead, for the user's own softphone.
//
// It measures nothing inside the cluster and changes nothing outside its own
// directory. A failed call stays failed: nothing is tried again.
package demo

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/cscf/hss/digest"
	"bellwether/tui/statusline"
)

// Domain is the home domain of the demo's subscribers.
const Domain = "demo.bellwether.test"

const (
	subscribers = 100
	readyWithin = 30 * time.Second // a small machine that has other work, too
	endWithin   = 5 * time.Second  // for unregistering
)

// Options say how to run it.
type Options struct {
	Binary string        // the bellwether program
	For    time.Duration // how long calls are made; 0: until ctx ends
	JSON   bool          // print one Result as JSON at the end
	Plain  bool          // no live line
	// Screen shows the cluster in place of the live line, with the demo's own
	// figures beside it. The demo ends when it returns. Optional.
	Screen func(context.Context, Session) error
	Keep   bool      // leave the cluster running at the end
	Chaos  Havoc     // of Chaos
	Out    io.Writer // the result
	Err    io.Writer // progress

	noWebCalls bool // the cluster has no web-call proxies

	// For tests.
	host   func(n int) netip.Addr // of node n and, for 1, of the phones; nil: 127.0.0.n
	tmp    string                 // where the directory is made; "": the system's
	phones int                    // 0: all
	stake  *stake                 // of Chaos; nil: as the load says
}

// Result is what the demo saw.
type Result struct {
	Nodes          int    `json:"nodes"`      // connected at the end
	Leader         string `json:"leader"`     // node that leads the controllers
	Registered     int    `json:"registered"` // phones that registered
	AKA            int    `json:"aka"`        // of these: with a SIM, the others with a password
	TCP            int    `json:"tcp"`        // of these: over TCP, the others over UDP
	CallsOK        int    `json:"calls_ok"`
	CallsFailed    int    `json:"calls_failed"`
	CrossNodeCalls int    `json:"cross_node_calls"` // of calls_ok: caller and callee are served by workers of different nodes
	RTPExpected    uint64 `json:"rtp_expected"`     // packets, both directions
	RTPReceived    uint64 `json:"rtp_received"`
	AudioOK        bool   `json:"audio_ok"` // in every call both sides heard the other's tone and got at least 95 % of the packets
	UpMS           int64  `json:"up_ms"`    // from the start until all nodes served

	RefreshesFailed int `json:"refreshes_failed"` // re-registrations
	Killed          int `json:"killed"`           // nodes that the user killed and did not restart

	WebCallURL     string `json:"webcall_url"`  // of the page from which a browser can call
	WebCallsOK     int    `json:"web_calls_ok"` // by built-in visitors
	WebCallsFailed int    `json:"web_calls_failed"`
	WebAudioOK     bool   `json:"web_audio_ok"` // each visitor heard the echo of its tone

	Failures []string `json:"failures"` // what failed and how often, the most frequent first
}

// ErrFailed means that the demo ran and something in it failed.
var ErrFailed = errors.New("the demo saw failures")

// Run runs the demo. It returns ErrFailed if a phone, a call or its audio failed,
// and ctx's error if it was interrupted before the first call. Unless it ran to
// the end with Keep, nothing of it is left when it returns.
func Run(ctx context.Context, o Options) (err error) {
	if o.phones == 0 {
		o.phones = subscribers
	}
	c, done, err := o.cluster(false)
	if err != nil {
		return err
	}
	left := false
	defer func() {
		if !left {
			err = errors.Join(err, done())
		}
	}()
	password := rand.Text()
	res, err := play(ctx, o, c, password)
	if err != nil {
		return err
	}
	if err := print(o, res); err != nil {
		return err
	}
	if o.Keep {
		left = true
		kept(o.Err, c, c.Spec.Dir, password)
	}
	return res.verdict(len(c.Nodes), o.phones)
}

// cluster writes the files of the demo's cluster, and of one with a pair of
// every kind on every node if it is to be broken. done ends it and leaves
// nothing of it.
func (o *Options) cluster(pairs bool) (c *localcluster.Cluster, done func() error, err error) {
	if o.host == nil {
		o.host = func(n int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, byte(n)}) }
	}
	dir, err := os.MkdirTemp(o.tmp, "bellwether-demo-")
	if err != nil {
		return nil, nil, fmt.Errorf("make a directory for the demo: %w", err)
	}
	spec := localcluster.Spec{
		Dir: dir, Binary: o.Binary, Domain: Domain, Detached: o.Keep,
		Nodes: []localcluster.NodeSpec{
			{Name: "n1", Address: o.host(1), Workers: []string{"p1", "i1", "s1"}},
			{Name: "n2", Address: o.host(2), Workers: []string{"p2", "i2"}},
			{Name: "n3", Address: o.host(3), Workers: []string{"s2"}},
		},
		PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400,
	}
	spec.PortHTTP = freePort(spec.Nodes, 9090) // also Prometheus' own, and nobody needs it to find the demo
	if pairs {
		for i := range spec.Nodes {
			n := strconv.Itoa(i + 1)
			spec.Nodes[i].Workers = []string{"p" + n, "i" + n, "s" + n}
			spec.Nodes[i].Setup = localcluster.EveryTransport()
		}
		spec.Flood = []string{"per_source: 100000"} // all phones are one source
		addProxies(&spec, len(spec.Nodes))
	} else if !o.noWebCalls {
		addProxies(&spec, 2)
	}
	if c, err = localcluster.Create(spec); err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	return c, func() error { return errors.Join(c.Stop(), os.RemoveAll(dir)) }, nil
}

// say tells how far the demo is.
func (o Options) say(format string, args ...any) { _, _ = fmt.Fprintf(o.Err, format+"\n", args...) }

// start starts the nodes, and waits until they serve.
func (o Options) start(ctx context.Context, c *localcluster.Cluster) error {
	o.say("Starting three nodes on %v, %v and %v ...", o.host(1), o.host(2), o.host(3))
	if err := c.Start(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	err := c.WaitReady(ctx)
	if err == nil && o.Screen != nil { // a user may kill a node more often than the default limit allows
		_, err = c.Nodes[0].Admin.Set(ctx, "ha.takeovers_per_hour", "1000")
	}
	return err
}

// play starts the nodes, registers the phones and lets them call each other.
func play(ctx context.Context, o Options, c *localcluster.Cluster, password string) (res Result, err error) {
	defer func() {
		if err != nil && ctx.Err() != nil {
			err = ctx.Err() // not what the interruption made of it
		}
	}()
	began := time.Now()
	if err := o.start(ctx, c); err != nil {
		return res, err
	}
	up := time.Since(began)
	o.say("The cluster is up after %.1f s; %s is the leader. Adding %d subscribers and registering their phones ...", up.Seconds(), c.Leader(ctx), o.phones)
	if err := provision(ctx, c, o.phones, password); err != nil {
		return res, err
	}
	web, err := newWeb(ctx, c)
	if err != nil {
		return res, err
	}
	defer web.close()
	o.say("Call from a browser at %s", web.pages[0])
	f, err := newFleet(c, o.phones, password, slog.New(slog.DiscardHandler))
	if err != nil {
		return res, err
	}
	defer f.close()
	if err := f.register(ctx); err != nil {
		return res, err
	}
	if err := ctx.Err(); err != nil {
		return res, err
	}
	o.say("%d of %d phones are registered after %.1f s. Calling ...", f.registered(), o.phones, time.Since(began).Seconds())

	ns := &nodes{cluster: c}
	admin := ns.client()
	defer admin.Close()
	session := Session{
		Admin: admin, ConfigFile: c.Nodes[0].ConfigFile(), Nodes: ns,
		WebPage: func() string { return web.pages[ns.current.Load()] },
		Figures: func() string { return figures(f, web) },
	}
	if err := traffic(ctx, o, session, ns, f, web); err != nil {
		return res, err
	}

	// From here on an interruption is the way in which the demo ends.
	ctx = context.WithoutCancel(ctx)
	res = f.result()
	res.UpMS = up.Milliseconds()
	web.addTo(&res)
	if st, err := ns.status(ctx, admin); err != nil {
		res.Failures = append(res.Failures, "no final status: "+err.Error())
	} else {
		res.Leader = st.Leader
		for _, n := range st.Nodes {
			if n.Connected {
				res.Nodes++
			}
		}
	}
	down, _ := ns.close()
	res.Killed = len(down)
	if o.Keep {
		ending, cancel := context.WithTimeout(ctx, endWithin)
		defer cancel()
		f.unregister(ending) // nobody is to ring phones that are gone
		for _, n := range down {
			err = errors.Join(err, n.Start())
		}
	}
	return res, err
}

// verdict is ErrFailed with the most frequent failure, nil if nothing did.
func (r Result) verdict(nodes, phones int) error {
	if r.CallsFailed == 0 && r.Registered == phones && r.AudioOK && r.Nodes+r.Killed >= nodes && r.WebCallsFailed+r.RefreshesFailed == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrFailed, strings.Join(append([]string{
		fmt.Sprintf("%d of %d calls failed, %d of %d phones registered, %d of %d nodes up", r.CallsFailed, r.CallsFailed+r.CallsOK, r.Registered, phones, r.Nodes, nodes),
	}, r.Failures[:min(len(r.Failures), 1)]...), "; "))
}

// provision stores the subscribers of the demo.
func provision(ctx context.Context, c *localcluster.Cluster, phones int, password string) error {
	var all []api.NewSubscriber
	for i := range phones {
		impi := user(i) + "@" + Domain
		n := api.NewSubscriber{
			IMPI: impi, Realm: Domain,
			Identities: []api.Identity{{URI: "sip:" + impi}, {URI: "tel:" + number(i)}},
		}
		if hasSIM(i) {
			n.AKA = simOf(i, password).keys()
		} else {
			provisioning.Algorithms{}.SetPassword(&n, password)
		}
		all = append(all, n)
	}
	for _, name := range guests {
		all = append(all, guest(name, password))
	}
	_, err := c.Nodes[0].Admin.ImportSubscribers(ctx, all)
	return err
}

// guests are the accounts for phones of the user's own.
var guests = []string{"alice", "bob"}

// guest is one more subscriber, for a real phone beside the built-in ones. It
// is challenged with MD5 only: many phones, Debian's baresip among them, give
// up at a challenge that names another algorithm as well, though RFC 7616 §3.3
// tells them to ignore it.
func guest(name, password string) api.NewSubscriber {
	impi := name + "@" + Domain
	n := api.NewSubscriber{IMPI: impi, Realm: Domain, Identities: []api.Identity{{URI: "sip:" + impi}}}
	provisioning.Algorithms{digest.MD5}.SetPassword(&n, password)
	return n
}

func user(i int) string   { return fmt.Sprintf("u%03d", i) }
func number(i int) string { return fmt.Sprintf("+1555%07d", i) }

// show keeps the status line until ctx ends.
func show(ctx context.Context, w io.Writer, f *fleet, began time.Time) {
	line := statusline.New(w)
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		r := f.result()
		n := strconv.Itoa
		items := []statusline.Item{
			{Value: time.Since(began).Round(time.Second).String()},
			{Value: n(r.CallsOK), Label: "calls ok"},
			{Value: n(r.CallsFailed), Label: "failed", Bad: r.CallsFailed > 0},
			{Value: n(f.active()), Label: "up"},
			{Value: share(r.RTPReceived, r.RTPExpected), Label: "audio", Bad: r.CallsOK > 0 && !r.AudioOK},
			{Value: "ctrl+c", Label: "quits"},
			{Value: n(r.Registered), Label: "registered", Bad: r.Registered < len(f.phones)},
			{Value: n(r.AKA), Label: "with AKA"},
			{Value: n(r.TCP), Label: "over TCP"},
			{Value: n(r.CrossNodeCalls), Label: "across nodes"},
		}
		if line.Show(time.Now(), items...) != nil {
			return // nobody reads: the demo goes on
		}
		select {
		case <-ctx.Done():
			_ = line.End()
			return
		case <-tick.C:
		}
	}
}

func share(part, whole uint64) string {
	if whole == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f %%", float64(1000*part/whole)/10) // rounded down: 100.0 % is all
}

// print writes the result as asked.
func print(o Options, r Result) error {
	if o.JSON {
		return json.NewEncoder(o.Out).Encode(r)
	}
	audio := "every call had audio both ways"
	switch {
	case r.CallsOK == 0:
		audio = "there was no call to check"
	case !r.AudioOK:
		audio = "at least one call failed the audio check"
	}
	_, err := fmt.Fprintf(o.Out, "%d nodes up, leader %s, %d phones registered (%d with AKA, %d over TCP)\n%d calls succeeded (%d across nodes), %d failed\n%d of %d audio packets arrived (%s); %s\n",
		r.Nodes, cmp.Or(r.Leader, "none"), r.Registered, r.AKA, r.TCP, r.CallsOK, r.CrossNodeCalls, r.CallsFailed, r.RTPReceived, r.RTPExpected, share(r.RTPReceived, r.RTPExpected), audio)
	fmt.Fprintf(o.Out, "web calls: %d succeeded, %d failed\n", r.WebCallsOK, r.WebCallsFailed)
	for _, s := range r.Failures {
		fmt.Fprintln(o.Out, " ", s)
	}
	return err
}

// kept says how to use the cluster that goes on running.
func kept(w io.Writer, c *localcluster.Cluster, dir, password string) {
	var pids []string
	for _, n := range c.Nodes {
		pids = append(pids, strconv.Itoa(n.PID()))
	}
	n := c.Nodes[0]
	binary := c.Spec.Binary
	if here, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(here, binary); err == nil && filepath.IsLocal(rel) {
			binary = "./" + rel
		}
	}
	fmt.Fprintf(w, `
The cluster keeps running in %[1]s.
Register phones:   users alice and bob, domain %[2]s, password %[3]s, MD5 digest,
                   outbound proxy %[4]s, %[8]s or %[9]s over UDP or TCP
  with baresip:    <sip:alice@%[2]s>;auth_pass=%[3]s;outbound="sip:%[4]s";regint=600
                   (a line of ~/.baresip/accounts; a second phone as bob, then dial sip:bob@%[2]s)
                   Start it as 'baresip -n %[10]s', or it is not heard.
Inspect it:        export BELLWETHER_CONFIG=%[6]s
                   %[5]s status
                   (also tui, user show alice, call list, call failures --refused, drill --yes)
Stop it:           kill %[7]s; rm -r %[1]s
`, dir, Domain, password, n.P(), binary, n.ConfigFile(), strings.Join(pids, " "), c.Nodes[1].P(), c.Nodes[2].P(), n.Address)
}
