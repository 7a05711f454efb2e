//go:build soak

package webcall

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/visitor"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// The node with the mailboxes has its journal cut in half. Later its data directory is
// replaced by an older one, and it takes a message before its standby returns.
func TestVoiceMessagesOutliveAWorseCopy(t *testing.T) {
	ctx, host, spec := t.Context(), loopback.Network(), newSpec(t)
	spec.Nodes = []localcluster.NodeSpec{
		{Name: "n1", Address: host(1), Workers: []string{"v1"}},
		{Name: "n2", Address: host(2), Workers: []string{"v2"}},
		{Name: "n3", Address: host(3), Workers: []string{"w1", "p1", "i1", "s1"},
			Setup: []string{fmt.Sprintf("webcall: {server: %s, domain: %s, user: web, password: %s, register: true}", host(3), domain, e2e.Password)}},
	}
	nodes := e2e.Start(t, spec)
	c := cluster{Cluster: nodes, admin: nodes.Node("n3").Admin}
	for _, user := range []string{"web", "alice", "sales"} {
		s := api.NewSubscriber{IMPI: user + "@" + domain, Realm: domain, Identities: []api.Identity{{URI: "sip:" + user + "@" + domain}}}
		provisioning.Algorithms{}.SetPassword(&s, e2e.Password)
		must(t, c.admin.AddSubscriber(ctx, s, false))
	}
	c.prepare(t)
	eventually.Holds(t, soak.HangTimeout, "the mailbox is made", func() error {
		_, err := c.admin.SetMailbox(ctx, "sales", api.MailboxChange{Greeting: wav.Encode(make([]int16, g711.Rate/10))})
		return err
	})
	c.addGroup(t, "sales", "--agent alice@"+domain+" --voicemail sales@"+domain)

	holds := func(messages int) {
		t.Helper()
		eventually.Holds(t, soak.HangTimeout, "the messages can be played", func() error {
			box, err := c.admin.Mailbox(ctx, "sales")
			if err == nil && len(box.Messages) != messages {
				return fmt.Errorf("%d messages, want %d", len(box.Messages), messages)
			}
			for _, m := range box.Messages {
				_, failed := c.admin.VoiceMessage(ctx, "sales", m.ID)
				err = errors.Join(err, failed)
			}
			return err
		})
	}
	speak := func(messages int) {
		t.Helper()
		c.status(t, "the proxy is registered", func(s api.WebCallStatus) bool {
			return len(s.Proxies) == 1 && s.Proxies[0].Registration == "registered"
		})
		call, err := visitor.Visitor{URL: fmt.Sprintf("ws://%s:8080/ws", host(3)), Local: netip.AddrFrom4([4]byte{127, 0, 0, 1}), Group: "sales", Hz: 440}.Dial(ctx)
		must(t, err)
		eventually.Holds(t, soak.HangTimeout, "the mailbox has recorded for some seconds", func() error {
			if n := call.Packets(); n < 200 {
				return fmt.Errorf("%d packets have come", n)
			}
			return nil
		})
		must(t, call.HangUp())
		holds(messages)
	}
	stopInSync := func() (active, standby *localcluster.Node) {
		t.Helper()
		eventually.Holds(t, soak.HangTimeout, "the standby is in sync", func() error {
			v1, err1 := c.admin.Worker(ctx, "v1")
			v2, err2 := c.admin.Worker(ctx, "v2")
			if v2.Group < v1.Group { // the older group has the mailboxes
				v1, v2 = v2, v1
			}
			if active, standby = nodes.Node("n1"), nodes.Node("n2"); v1.Serving == "v2" {
				active, standby = standby, active
			}
			return errors.Join(err1, err2, crowd.Whole([]api.Worker{v1, v2}))
		})
		var wg sync.WaitGroup
		for _, n := range nodes.Nodes {
			wg.Go(func() {
				if err := n.Stop(); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		return active, standby
	}
	alarmed := func(n *localcluster.Node) {
		t.Helper()
		eventually.Holds(t, soak.HangTimeout, "the alarm is raised", func() error {
			st, err := c.admin.Status(ctx)
			if err == nil && !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return a.Code == "store_damaged:"+n.Name }) {
				err = fmt.Errorf("the alarms are %+v", st.Alarms)
			}
			return err
		})
	}

	for i := range 3 {
		speak(i + 1)
	}
	cut, other := stopInSync()
	older := filepath.Join(e2e.Dir(t), "older")
	must(t, exec.Command("cp", "-a", other.DataDir(), older).Run())
	segment := filepath.Join(cut.DataDir(), "store", "journal-0000000000000001")
	info, err := os.Stat(segment)
	must(t, err)
	must(t, os.Truncate(segment, info.Size()/2))
	must(t, nodes.Start())
	holds(3)
	alarmed(cut)

	speak(4)
	stopInSync()
	must(t, errors.Join(os.RemoveAll(other.DataDir()), os.Rename(older, other.DataDir()), other.Start(), nodes.Node("n3").Start()))
	holds(3)
	speak(4)
	must(t, cut.Start())
	holds(5)
	alarmed(other)
}
