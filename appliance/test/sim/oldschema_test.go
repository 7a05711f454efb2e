//go:build !race || soak

package sim

import (
	"bufio"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// The third node keeps the cluster at an old schema: first by its version, then by being down.
//
//test:long -run schema=3
func TestAClusterServesAtAnOldSchema(t *testing.T) {
	for _, schema := range []int{2, 3} {
		t.Run(fmt.Sprint("schema=", schema), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { serveAtSchema(t, schema) })
		})
	}
}

func serveAtSchema(t *testing.T, schema int) {
	c, third := startBesideOldNode(t, schema)
	ctx, admin := t.Context(), c.all[0].admin
	ann, ben := c.registeredPhone("ann", c.all[0]), c.registeredPhone("ben", c.all[1])
	defer ann.Close()
	defer ben.Close()
	calls := 0
	serves := func(schema int) {
		t.Helper()
		c.awaitService(schema)
		if r, err := ann.Call(ctx, "sip:ben@"+domain, phone.CallOptions{Hold: pace}); err != nil || r.Status != 200 {
			t.Fatalf("the call: %d %s, %v", r.Status, r.Reason, err)
		}
		calls++
		_, err := c.office.begin().verdict() // also plays the messages of the round before
		c.must(errors.Join(err, ann.Register(ctx)))
		c.await("each call has its record", func() error {
			page, err := admin.EndedCalls(ctx, api.CallRecordQuery{User: "ann", Limit: 10})
			if err == nil && len(page.Calls) != calls {
				err = fmt.Errorf("got %d calls, want %d", len(page.Calls), calls)
			}
			return err
		})
	}
	serves(schema)

	for _, n := range c.machines {
		n.powerOff()
	}
	time.Sleep(time.Second)
	for _, n := range c.all {
		n.boot()
	}
	serves(schema)

	var err error
	if schema < state.MembershipVersion {
		err = c.all[0].carryOut(api.NodeRemove, third.name)
	} else {
		trunk := api.DefaultTrunk()
		trunk.Name, trunk.Server, trunk.Transport, trunk.SRTP, trunk.RequireSRTP = "secure", address(102).String(), "tls", true, true
		_, err = admin.PutTrunk(ctx, api.TrunkChange{Settings: trunk})
	}
	if want := fmt.Sprintf("needs schema %d on every controller, but n3 is down", schema+1); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("a later command: got %v, want %q", err, want)
	}

	c.all = append(c.all, third)
	third.boot()
	c.await("the cluster is complete", c.healthy)
	serves(state.Version)
}

// startBesideOldNode runs two nodes of three, until they have refused the third.
func startBesideOldNode(t *testing.T, schema int) (c *cluster, third *node) {
	c = &cluster{
		setup: setup{1, 3, state.MethodOne}, voters: 3, t: t, story: &story{active: map[[2]string]string{}},
		random: rand.New(rand.NewPCG(1, 0)), net: virtual.NewNetwork(1),
	}
	if schema >= state.DialPlanVersion {
		withOffice(c)
	}
	c.create()
	t.Cleanup(c.stop)
	c.all, third = c.all[:2], c.all[2]
	links := third.bootOld(schema)
	for _, n := range c.all {
		n.boot()
	}
	c.awaitService(schema)
	c.await("the old node is refused", func() error {
		st, err := c.all[0].status()
		if !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return strings.Contains(a.Text, "by way of 0.3.0") }) {
			err = errors.Join(err, fmt.Errorf("the alarms are %v", st.Alarms))
		}
		return err
	})
	// A front or a worker process that took the link would begin its handshake.
	serveEach(links(), func(conn net.Conn) {
		if n, _ := conn.Read(make([]byte, 1)); n > 0 {
			t.Errorf("node %s has a link to the old node", mesh.PeerNode(conn))
		}
	})
	time.Sleep(3 * time.Second)
	c.set(state.MediaRelaySetting, state.RelayNever)
	if c.office != nil {
		c.office.open()
	}
	return c, third
}

// bootOld runs a controller that answers only the query for its version. links opens its port to links.
func (n *node) bootOld(schema int) (links func() net.Listener) {
	p, cfg := n.spawn(front), n.id.Mesh(n.cfg.Cluster.Address.String(), slog.New(slog.DiscardHandler))
	cfg.Machine.Virtual = p
	m, err := mesh.Listen(cfg)
	n.c.must(err)
	n.c.running.Go(func() {
		<-p.Context().Done()
		_ = m.Close()
	})
	serveEach(m.Handle(mesh.APIProtocol), func(conn net.Conn) {
		for in := bufio.NewReader(conn); ; {
			r, err := http.ReadRequest(in)
			if err != nil || r.URL.Path != "/v1/state-version" {
				return
			}
			_, _ = fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n%s", rpc.Encode(schema))
		}
	})
	return func() net.Listener { return m.Handle(rpc.ALPN) }
}

func serveEach(l net.Listener, serve func(net.Conn)) {
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				serve(conn)
				_ = conn.Close()
			}()
		}
	}()
}

// awaitService waits until the cluster has a schema, and each group of the nodes in c.all a standby in sync.
func (c *cluster) awaitService(schema int) {
	c.t.Helper()
	for _, n := range c.all {
		c.await("the cluster serves", func() error {
			st, err := n.status()
			if err == nil && (st.Schema != schema || len(st.Workers) < 3*len(c.all)) {
				err = fmt.Errorf("got schema %d and %d workers, want schema %d", st.Schema, len(st.Workers), schema)
			}
			return errors.Join(err, crowd.Whole(st.Workers))
		})
	}
}

func (c *cluster) registeredPhone(user string, at *node) *phone.Phone {
	const password = "simulated"
	_, err := at.admin.ImportSubscribers(c.t.Context(), crowd.Config{Domain: domain, Password: password, Users: []string{user}}.Subscribers())
	c.must(err)
	p, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: c.phones.Start(user)}, AOR: "sip:" + user + "@" + domain, Password: password, Domain: domain,
		LocalIP: address(100), Proxy: at.proxy(), Mode: phone.Answer,
	})
	c.must(err)
	c.must(p.Register(c.t.Context()))
	return p
}
