//go:build integration || soak

package acceptance

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// branch is a PN outside the cluster.
type branch struct {
	t   *testing.T
	dir string
	sip netip.AddrPort
	cmd *exec.Cmd
}

// run starts the PN's process, and returns when the PN answers.
func (b *branch) run(args ...string) {
	b.t.Helper()
	log, err := os.OpenFile(b.dir+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		b.t.Fatal(err)
	}
	cmd := exec.Command(e2e.Binary(b.t), append([]string{"pn", "--dir", b.dir}, args...)...)
	b.cmd, cmd.Stderr = cmd, log
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		_, _, _ = cmd.Process.Kill(), cmd.Wait(), log.Close()
		text, _ := os.ReadFile(log.Name())
		if err := e2e.Search(log.Name(), string(text)); err != nil || b.t.Failed() {
			b.t.Errorf("%v; the log of the PN at %v:\n%s", err, b.sip, text)
		}
	})
	eventually.Empty(b.t, soak.Timeout(upWithin), func() string { return bellwether(b.t, "", "pn", "list", "--dir", b.dir).err })
}

// awaitSubscriber waits until the ring has a user, or has not.
func (b *branch) awaitSubscriber(user string, want bool) {
	b.t.Helper()
	eventually.Empty(b.t, soak.Timeout(upWithin), func() string {
		r := bellwether(b.t, "", "pn", "lookup", user, "--json", "--dir", b.dir)
		if r.code != 0 || read[api.RingUser](b.t, r.out).Subscriber != want {
			return fmt.Sprint("the lookup of ", user, " gives ", r)
		}
		return ""
	})
}

//test:soak
func TestARingBesideACluster(t *testing.T) {
	t.Parallel()
	c := start(t, workersOf{"n1": {"p1", "i1", "s1", "r1"}, "n2": {"r2"}, "n3": nil}, nil)
	n1, n3 := c.Node("n1"), c.Node("n3")
	users := subscribe(t, c, "branch", 12)
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		r, err := n3.Admin.Ring(within(t, upWithin))
		if err != nil || len(r.PNs) != 2 || !r.PNs[0].Cluster || !r.PNs[1].Cluster {
			return fmt.Sprintf("the ring is %+v, %v", r, err)
		}
		return ""
	})
	token := strings.TrimSpace(does(t, "", "pn", "token", "--dir", filepath.Join(n1.DataDir(), "pn")))
	host := freshNet()
	super := &branch{t: t, dir: filepath.Join(e2e.Dir(t), "super"), sip: netip.AddrPortFrom(host(1), 5060)}
	ordinary := &branch{t: t, dir: filepath.Join(e2e.Dir(t), "ordinary"), sip: netip.AddrPortFrom(host(2), 5060)}
	super.run("join", token, "--address", host(1).String())
	ordinary.run("join", token, "--address", host(2).String(), "--ordinary")
	last := subscribe(t, c, "last", 1)[0]
	for _, user := range append(users, last) {
		super.awaitSubscriber(user, true)
	}
	if r := bellwether(t, password, "subscriber", "add", users[0], "--replace", "--password-stdin", "--dir", super.dir); r.code == 0 || !strings.Contains(r.err, "of the cluster") {
		t.Errorf("a subscriber of the cluster is changed at the ring: %+v", r)
	}
	if err := n3.Admin.RemoveSubscriber(within(t, upWithin), last+"@"+domain); err != nil {
		t.Fatal(err)
	}
	super.awaitSubscriber(last, false)

	phones := make([]*phone.Phone, len(users))
	for i, user := range users {
		phones[i] = newPhone(t, n1, user, func(cfg *phone.Config) {
			cfg.Proxy, cfg.LocalIP, cfg.Ordinary = []*branch{super, ordinary}[i%2].sip, host(10+i), true
		})
	}
	register(t, phones[:2]...)
	talk(t, phones[0], users[1])
	recorded(t, c, 1)

	cutPower(t, c.Nodes...)
	for _, user := range users { // their new owner serves
		ordinary.awaitSubscriber(user, true)
	}
	register(t, phones...)
	talkInARing(t, phones, users)
	waiting := func(want int) {
		t.Helper()
		eventually.Empty(t, soak.Timeout(upWithin), func() string {
			n := 0
			for _, pn := range read[api.Ring](t, does(t, "", "pn", "list", "--json", "--dir", super.dir)).PNs {
				n += pn.CallRecords
			}
			if n != want {
				return fmt.Sprintf("%d call records wait, want %d", n, want)
			}
			return ""
		})
	}
	waiting(len(users))
	if r := bellwether(t, "", "pn", "leave", "--yes", "--dir", ordinary.dir); r.code == 0 || !strings.Contains(r.err, "call records are queued") {
		t.Errorf("a PN leaves with its call records: %+v", r)
	}
	if _, err := ordinary.cmd.Process.Kill(), ordinary.cmd.Wait(); err == nil {
		t.Fatal("the PN has ended by itself")
	}
	ordinary.run("run")
	waiting(len(users))

	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
	}
	ready(t, c)
	waiting(0)
	for _, r := range recorded(t, c, 1+len(users)) {
		if r.Duration <= 0 || r.Duration > time.Minute.Seconds() || r.Caller != r.From || r.Callee != r.To {
			t.Errorf("the record %+v", r)
		}
	}
	if err := n3.Admin.Promote(within(t, upWithin), host(2).String()+":7500"); err != nil {
		t.Fatal(err)
	}
	if u, err := n3.Admin.LookupUser(within(t, upWithin), users[1]); err != nil || !u.Cluster || len(u.Contacts) != 1 {
		t.Errorf("the cluster finds %+v, %v", u, err)
	}
	talk(t, phones[1], users[0])
}
