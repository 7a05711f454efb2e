//go:build integration || soak

package webcall

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/visitor"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// The only agent is not registered, and has a mailbox of its own, which must not answer.
//
//test:soak
func TestAWebCallThatNobodyTakesLeavesAMessage(t *testing.T) {
	t.Parallel()
	const hz = 440
	host, spec := loopback.Network(), newSpec(t)
	spec.Nodes = []localcluster.NodeSpec{{
		Name: "n3", Address: host(1), Workers: []string{"w1", "p1", "i1", "s1", "v1"},
		Setup: []string{fmt.Sprintf("webcall: {server: %s, domain: %s, user: web, password: %s, register: true}", host(1), domain, e2e.Password)},
	}}
	nodes := e2e.Start(t, spec)
	c := cluster{Cluster: nodes, admin: nodes.Node("n3").Admin}
	for _, user := range []string{"web", "alice", "sales"} {
		s := api.NewSubscriber{IMPI: user + "@" + domain, Realm: domain, Identities: []api.Identity{{URI: "sip:" + user + "@" + domain}}}
		provisioning.Algorithms{}.SetPassword(&s, e2e.Password)
		must(t, c.admin.AddSubscriber(t.Context(), s, false))
	}
	c.prepare(t)
	for _, user := range []string{"alice", "sales"} {
		eventually.Holds(t, soak.HangTimeout, "the mailbox is made", func() error {
			_, err := c.admin.SetMailbox(t.Context(), user, api.MailboxChange{Greeting: wav.Encode(make([]int16, g711.Rate/10))})
			return err
		})
	}
	c.status(t, "the proxy is registered", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 1 && s.Proxies[0].Registration == "registered"
	})
	c.addGroup(t, "sales", "--agent alice@"+domain+" --voicemail sales@"+domain)

	call, err := visitor.Visitor{URL: fmt.Sprintf("ws://%s:8080/ws", host(1)), Local: netip.AddrFrom4([4]byte{127, 0, 0, 1}), Group: "sales", From: "Visitor 7", Hz: hz}.Dial(t.Context())
	must(t, err)
	eventually.Holds(t, soak.HangTimeout, "the mailbox has recorded for some seconds", func() error {
		if n := call.Packets(); n < 200 { // of 20 ms, which the mailbox also sends while it records
			return fmt.Errorf("%d packets have come", n)
		}
		return nil
	})
	must(t, call.HangUp())
	var box api.Mailbox
	eventually.Holds(t, soak.HangTimeout, "the message is stored", func() (err error) {
		if box, err = c.admin.Mailbox(t.Context(), "sales"); err == nil && len(box.Messages) != 1 {
			err = fmt.Errorf("the mailbox is %+v", box)
		}
		return err
	})
	file, err := c.admin.VoiceMessage(t.Context(), "sales", box.Messages[0].ID)
	must(t, err)
	pcm, err := wav.Decode(file, time.Minute)
	must(t, err)
	if found, _ := tone.Detect(pcm, []float64{hz, 1000}); found.Hz != hz || !strings.Contains(box.Messages[0].From, "Visitor 7") {
		t.Errorf("the message %+v has the tone %+v, want %d Hz from Visitor 7", box.Messages[0], found, hz)
	}
	if own, err := c.admin.Mailbox(t.Context(), "alice"); err != nil || len(own.Messages) > 0 {
		t.Errorf("the agent's own mailbox is %+v, %v", own, err)
	}
	if _, err := c.admin.SetMailbox(t.Context(), "nobody", api.MailboxChange{}); err == nil {
		t.Error("a user who is no subscriber has got a mailbox")
	}
}
