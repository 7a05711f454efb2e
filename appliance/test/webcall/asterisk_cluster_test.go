//go:build interop

package webcall

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// TestAsteriskCluster has three proxies on one account, of whose contacts Asterisk keeps
// the last. Every reply of an agent goes to that one.
func TestAsteriskCluster(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{})
	c := o.startProxies(t)
	replies := 0
	converse := func(visitor *tab, agent *phone) {
		t.Helper()
		talk(t, visitor, agent)
		for range 4 {
			visitor.chatsWith(t, agent)
			replies++
		}
	}
	callAt := func(node int, agent *phone) *tab {
		t.Helper()
		o.URL = fmt.Sprintf("https://%v:8080/", o.net.public.Addr(node))
		visitor := o.call(t, agent)
		converse(visitor, agent)
		return visitor
	}
	callAtEach := func(nodes ...int) {
		t.Helper()
		for _, node := range nodes {
			callAt(node, o.alice).hangsUpOn(t, o.alice)
			c.idle(t)
		}
	}

	// The proxies have registered in one moment, and would refresh so. An answer makes one register
	// anew, and so gives it a turn of its own, unless its last REGISTER was within 5 s.
	time.Sleep(6 * time.Second)
	callAtEach(3)
	staying, moving := callAt(2, o.alice), callAt(1, o.bob)
	o.awaitContact(t, 1)
	converse(staying, o.alice)
	c.server(t)
	before := replies

	o.awaitContact(t, 1)
	o.net.company.Private.Unplug(t, 1)
	c.status(t, "both calls go on", func(s api.WebCallStatus) bool {
		return len(s.Calls) == 2 && !slices.ContainsFunc(s.Calls, func(call api.WebCall) bool { return call.Worker == "w1" || call.Detached })
	})
	for _, agent := range []*phone{o.alice, o.bob} {
		agent.Await(t, 0, `Your last message to arrive was "reply `)
	}
	converse(moving, o.bob)
	converse(staying, o.alice)
	o.bob.hangsUpOn(t, moving)
	o.alice.hangsUpOn(t, staying)
	c.idle(t)
	callAtEach(2, 3)
	o.pbx.AwaitIdle(t)
	e2e.Progress("every reply arrived: %d before the registered node was unplugged, %d after the takeover", before, replies-before)
}

// startProxies starts three nodes with a proxy each. Their group default has Alice, then Bob.
func (o *asteriskOffice) startProxies(t *testing.T) cluster {
	t.Helper()
	spec := newSpec(t)
	for i := 1; i <= 3; i++ {
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i), Workers: []string{fmt.Sprint("w", i)}, Address: o.net.company.Private.Addr(i), Within: o.net.newServer(t, i).Prefix(),
			Setup: []string{"tls: {certificate: built-in}", fmt.Sprintf(
				"webcall: {server: %s, user: web, password: %s, register: true, tls: true, origins: [%q], public_address: %v}",
				o.server, e2e.Password, o.browser.site.URL, o.net.public.Addr(i))},
		})
	}
	nodes := e2e.Start(t, spec)
	c := cluster{Cluster: nodes, admin: nodes.Node("n3").Admin}
	o.net.company.Router.Do(t, func() { c.prepare(t) })
	c.status(t, "the proxies are registered", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 3 && !slices.ContainsFunc(s.Proxies, func(p api.WebProxy) bool { return p.Registration != "registered" })
	})
	c.addGroup(t, "default", "--strategy linear --wrap-up 0s --agent "+o.alice.uri+" --agent "+o.bob.uri)
	return c
}

// awaitContact waits until the account's only contact is that of a node. The proxies take it in turns.
func (o *asteriskOffice) awaitContact(t *testing.T, node int) {
	t.Helper()
	want := fmt.Sprintf("sip:web@%v:", o.net.company.Private.Addr(node))
	eventually.Holds(t, soak.HangTimeout, "the only contact is "+want, func() error {
		if out := o.pbx.Console(t, "pjsip show contacts"); strings.Count(out, "sip:web@") != 1 || !strings.Contains(out, want) {
			return errors.New(out)
		}
		return nil
	})
}
