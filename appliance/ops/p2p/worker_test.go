package p2p

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// cluster stands for a worker process with one pn worker.
type cluster struct {
	role.Host
	*node
	t     *testing.T
	kind  role.Kind
	state atomic.Pointer[state.State]

	mu      sync.Mutex
	records []string

	emergencies atomic.Int32
}

func newCluster(t *testing.T, users ...string) *cluster {
	c := &cluster{t: t}
	c.set(users...)
	c.run()
	return c
}

func (c *cluster) State() *state.State { return c.state.Load() }

func (c *cluster) apply(st *state.State, cmds ...state.Command) {
	st, results := st.Apply(st.Index()+1, cmds)
	for _, r := range results {
		must(c.t, r.Check())
	}
	c.state.Store(st)
}

// set makes the cluster have these subscribers. A name that begins with "!" is barred.
func (c *cluster) set(users ...string) {
	var all []state.Subscriber
	for _, user := range users {
		user, barred := strings.CutPrefix(user, "!")
		all = append(all, state.Subscriber{
			IMPI: user + "@" + domain, Realm: domain, ShortHA1: state.HA1{"MD5": digest.HA1(digest.MD5, user, domain, password)},
			Identities: []state.Identity{{URI: "sip:" + user + "@" + domain, Barred: barred}, {URI: "tel:+1555" + user}},
		})
	}
	var settings []state.Command
	if st := c.State(); st != nil {
		for name, value := range st.Settings() {
			settings = append(settings, state.Command{Set: &state.Set{Name: name, Value: value}})
		}
	}
	defer func() { c.apply(c.State(), settings...) }()
	c.apply(state.New(), state.Command{Init: &state.Init{ClusterID: "c1", Name: "lab", Secret: bytes.Repeat([]byte{7}, 32)}},
		state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: all}})
}

func (c *cluster) startGroup() role.Role {
	g, err := c.kind.Start(role.Env{Host: c, Emergency: func(cdr.Record) { c.emergencies.Add(1) }, Serving: func() bool { return true }, Charge: func(r cdr.Record, wanted func() bool, written func()) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if wanted() {
			c.records = append(c.records, strings.NewReplacer("sip:", "", "@"+domain, "").Replace(fmt.Sprint(r.Caller, ">", r.Callee, " ", r.Status, " ", r.Outcome, " ", r.EndedBy)))
		}
		written()
	}})
	must(c.t, err)
	return g
}

// run starts the worker on a new machine, which finds the ring by way of the other PNs.
func (c *cluster) run(others ...*node) {
	dir, s := newDir(c.t), newSettings(Ring{Domain: domain}, "")
	for _, n := range others {
		s.Bootstrap += string(n.Peer()) + " "
	}
	c.kind = Kind("n1", dir, s)
	c.startGroup()
	process := role.Process{Log: slog.New(slog.NewTextHandler(c.t.Output(), nil)), State: c.State, Propose: func(_ context.Context, cmd state.Command) (state.Result, error) {
		c.apply(c.State(), cmd)
		return state.Result{}, nil
	}}
	process.Machine = machineOf(c.t)
	must(c.t, c.kind.Serve(c.t.Context(), process)) // which publishes its address
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- c.kind.Serve(ctx, process) }()
	c.node = &node{Client{dir, process.Machine}, s, sync.OnceFunc(func() { cancel(); must(c.t, <-ended) })}
	c.t.Cleanup(c.stop)
	eventually.NoError(c.t, soak.HangTimeout, func() error { _, err := c.Domain(ctx); return err })
}

func (c *cluster) join() *node {
	token, err := c.Token(c.t.Context())
	must(c.t, err)
	s := newSettings(Ring{}, "")
	s.Ring, s.Bootstrap, err = ParseToken(token)
	must(c.t, err)
	return start(c.t, newDir(c.t), &s)
}

func (c *cluster) awaitSubscriber(user string, want bool) {
	c.t.Helper()
	eventually.NoError(c.t, soak.HangTimeout, func() error {
		if u, err := c.LookupUser(c.t.Context(), user); err != nil || u.Subscriber != want {
			return fmt.Errorf("the ring has %+v, %v", u, err)
		}
		return nil
	})
}

// awaitRecord waits for the next call record.
func (c *cluster) awaitRecord(want string) {
	c.t.Helper()
	eventually.NoError(c.t, soak.HangTimeout, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !slices.Equal(c.records, []string{want}) {
			return fmt.Errorf("the records are %q, want %q", c.records, want)
		}
		c.records = nil
		return nil
	})
}

func TestTheRingFollowsTheClustersSubscribers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, "1001", "1002", "1003")
		branch := c.join()
		for _, user := range []string{"1001", "1002", "1003"} {
			c.awaitSubscriber(user, true)
		}
		alice, bob := newPhone(t, "1001", branch, true), newPhone(t, "1002", branch, true)
		bob.register(200)

		c.startGroup().Stop() // as after a giveback
		c.set("1001", "!1002", "1003")
		c.awaitSubscriber("1002", false)
		bob.register(403)
		c.set("1001", "1002", "1003")
		c.awaitSubscriber("1002", true)
		alice.call("MESSAGE", uriOf(bob))
		alice.expect(480) // the number may have a new holder

		c.stop()
		c.set("1001", "1002", "1004")
		c.run(branch)
		c.awaitSubscriber("1003", false)
		c.awaitSubscriber("1004", true)
		_, err := branch.SetPassword(t.Context(), "1000", password)
		must(t, err)
		eventually.NoError(t, soak.HangTimeout, func() error {
			page, err := adminOf(t, branch).Subscribers(t.Context(), api.SubscriberQuery{Limit: api.MaxPage})
			var all []string
			for _, s := range page.Subscribers {
				all = append(all, "sip:"+s.IMPI)
			}
			if got := strings.ReplaceAll(fmt.Sprint(all), "@"+domain, ""); got != "[sip:1000 sip:1001 sip:1002 sip:1004]" {
				return fmt.Errorf("the subscribers are %s, %v", got, err)
			}
			return nil
		})
	})
}

func TestWhatTheClusterRecordsOfARingsCalls(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, "1001", "1002")
		branch := c.join()
		c.awaitSubscriber("1001", true)
		c.awaitSubscriber("1002", true)
		alice, bob := newPhone(t, "1001", branch, false), newPhone(t, "1002", c.node, false)
		bob.register(200)

		alice.password = "wrong"
		alice.dial(uriOf(bob))
		alice.expect(403)
		alice.password = password
		alice.dial("sip:nobody@" + domain)
		if refusal := alice.expect(404); header(refusal, "P-Served-User") != "" {
			t.Errorf("the phone gets\n%s", refusal.Bytes())
		}
		c.awaitRecord("1001> 404 refused ")

		alice.dial(uriOf(bob))
		invite := bob.expect("INVITE")
		bob.respond(invite, 200)
		ok := alice.expect(200)
		stray := inDialog(alice, "BYE", "sip:"+bob.contact, ok, true)
		stray.Remove(sipmsg.Route)
		alice.send(stray)
		alice.expect(407)
		if err := c.LeaveRing(t.Context(), string(branch.Peer()), false); err == nil || !strings.Contains(err.Error(), "--force") {
			t.Errorf("the caller's PN leaves during the call: %v", err)
		}
		bob.send(inDialog(bob, "BYE", "sip:"+alice.contact, ok, false))
		alice.respond(alice.expect("BYE"), 200)
		bob.expect(200)
		c.awaitRecord("1001>1002 200 answered callee")

		_, err := mediaserver.Admin{Store: c.Client, Domain: domain}.SetMailbox(t.Context(), alice.user, api.MailboxChange{})
		must(t, err)
		bob.dial(uriOf(alice))
		bob.answeredByMedia()
		c.awaitRecord("1002>media 200 answered caller")
	})
}
