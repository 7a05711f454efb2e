//go:build soak

package webcall

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	builtin "bellwether/appliance/lab/phone"
	"bellwether/appliance/lab/visitor"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const (
	switchboardHz = 440
	// A wrong number leads to the ring group, so that the test sees the refusal.
	switchboardMenu = `menus: {main: {prompt: menu.wav, timeout: 30s, tries: 1, extensions: 0xxxxxxxxx, on_invalid: transfer 60, keys: {1: transfer +4930999999}}}`
)

// switchboard is one node whose proxy is a subscriber that may call outside. In the ring group 60, 22 answers.
type switchboard struct {
	cluster
	host    netip.Addr
	outside chan string // the callers that reach the provider
}

func startSwitchboard(t *testing.T) switchboard {
	host, spec := loopback.Network(), newSpec(t)
	spec.Nodes = []localcluster.NodeSpec{{
		Name: "n3", Address: host(1), Workers: []string{"w1", "p1", "i1", "s1", "v1"},
		Setup: []string{fmt.Sprintf("webcall: {server: %s, domain: %s, user: web, password: %s, register: true}", host(1), domain, e2e.Password)},
	}}
	nodes := e2e.Start(t, spec)
	o := switchboard{cluster{Cluster: nodes, admin: nodes.Node("n3").Admin}, host(1), make(chan string, 16)}
	for _, user := range []string{"web", "21", "22"} {
		s := api.NewSubscriber{IMPI: user + "@" + domain, Realm: domain, Identities: []api.Identity{{URI: "sip:" + user + "@" + domain}}}
		provisioning.Algorithms{}.SetPassword(&s, e2e.Password)
		must(t, o.admin.AddSubscriber(t.Context(), s, false))
	}
	o.prepare(t)
	start := func(user string, cfg builtin.Config) *builtin.Phone {
		cfg.AOR, cfg.Password, cfg.Domain, cfg.Proxy, cfg.ToneHz = "sip:"+user+"@"+domain, e2e.Password, domain, nodes.Node("n3").P(), switchboardHz
		p, err := builtin.New(cfg)
		must(t, err)
		t.Cleanup(p.Close)
		return p
	}
	for user, mode := range map[string]builtin.Mode{"21": builtin.NoAnswer, "22": builtin.Answer} {
		p := start(user, builtin.Config{LocalIP: host(11), Mode: mode})
		eventually.Holds(t, soak.HangTimeout, user+" registers", func() error { return p.Register(t.Context()) })
	}
	provider := start("provider", builtin.Config{LocalIP: host(12), Answer: func(from string) builtin.Mode {
		o.outside <- from
		return builtin.Answer
	}})
	for _, command := range []string{
		"settings set dial.country DE", "trunk add acme --transport udp --probe 0 --number +4930555010 --server " + provider.Addr().String(),
		"route add +49 --trunk acme", "group set 60 --members 21,22",
	} {
		o.run(t, command)
	}
	eventually.Holds(t, soak.HangTimeout, "the attendant is made", func() error {
		_, err := o.admin.SetAttendant(t.Context(), "100", api.AttendantChange{Menu: []byte(switchboardMenu), Files: map[string][]byte{"menu.wav": wav.Encode(make([]int16, g711.Rate/10))}})
		return err
	})
	o.status(t, "the proxy is registered", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 1 && s.Proxies[0].Registration == "registered"
	})
	o.addGroup(t, "sales", "--direct --calls-per-agent 5 --agent 60@"+domain)
	o.addGroup(t, "menu", "--calls-per-agent 5 --agent 100@"+domain)
	return o
}

// visit calls an agent group, presses keys, and hangs up when it hears a phone.
func (o switchboard) visit(t *testing.T, group, keys string) {
	t.Helper()
	pressed := make(chan byte, len(keys))
	v := visitor.Visitor{URL: fmt.Sprintf("ws://%s:8080/ws", o.host), Local: netip.AddrFrom4([4]byte{127, 0, 0, 1}), Group: group, From: "Visitor", Hz: switchboardHz, Keys: pressed}
	for _, key := range []byte(keys) {
		pressed <- key
	}
	call, err := v.Dial(t.Context())
	must(t, err)
	defer call.Drop()
	o.status(t, "the call has left the attendant", func(s api.WebCallStatus) bool {
		return len(s.Calls) == 1 && s.Calls[0].Agent != "" && !strings.Contains(s.Calls[0].Agent, ":100@") && !strings.Contains(s.Calls[0].Agent, "attendant")
	})
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	defer cancel()
	must(t, call.Echo(ctx))
	must(t, call.HangUp())
	o.idle(t)
}

func TestAVisitorReachesARingGroupAndNoOutsideNumberOfItsChoice(t *testing.T) {
	t.Parallel()
	o := startSwitchboard(t)
	o.visit(t, "sales", "*720301234567#")
	eventually.Holds(t, soak.HangTimeout, "the call's line names the member", func() error {
		page, err := o.admin.EndedCalls(t.Context(), api.CallRecordQuery{})
		if err == nil && !slices.ContainsFunc(page.Calls, func(c api.EndedCall) bool { return c.Result() == "answered by 22" }) {
			err = fmt.Errorf("the calls are %+v", page.Calls)
		}
		return err
	})
	for _, number := range []string{"0301234567", "*720301234567", "*8"} {
		c := connect(t, fmt.Sprintf("ws://%s:8080/ws", o.host))
		c.send(t, protocol.Message{Type: protocol.WebCall, Agent: "sip:" + number + "@" + domain, From: "Visitor", Chat: true})
		c.refused(t, protocol.Reject, 404, "no group offers")
	}
	c := connect(t, fmt.Sprintf("ws://%s:8080/ws", o.host))
	c.write(t, `<Refer v="1" seq="1" uri="tel:+49301234567"/>`)
	c.refused(t, protocol.Error, 501, "")
	o.visit(t, "menu", "0301234567")
	if services := o.run(t, "user services --json"); len(o.outside) > 0 || strings.TrimSpace(services) != "[]" {
		t.Fatalf("the visitor has caused %d outside calls, and the services %s", len(o.outside), services)
	}
	if o.visit(t, "menu", "1"); len(o.outside) != 1 {
		t.Errorf("the operator's own target has had %d calls, want 1", len(o.outside))
	}
}
