//go:build integration || soak

package acceptance

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

var threeAlike = workersOf{"n1": {"p1", "i1", "s1"}, "n2": {"p2", "i2", "s2"}, "n3": {"p3", "i3", "s3"}}

func leaderAndOthers(t *testing.T, c *localcluster.Cluster) (leader *localcluster.Node, others []*localcluster.Node) {
	leader = c.Node(c.Leader(within(t, upWithin)))
	return leader, slices.DeleteFunc(slices.Clone(c.Nodes), func(n *localcluster.Node) bool { return n == leader })
}

// callsInARing has each phone call the next user. hangUp holds each call, then ends it.
func callsInARing(t *testing.T, phones []*phone.Phone, users []string) (hangUp func()) {
	up, ended := make(chan *phone.Talk), make(chan error, len(phones))
	var talks []*phone.Talk
	for i, p := range phones {
		go func() {
			_, err := p.Call(t.Context(), "sip:"+users[(i+1)%len(users)]+"@"+domain, phone.CallOptions{OnTalk: func(k *phone.Talk) { up <- k }})
			ended <- err
		}()
		select {
		case k := <-up:
			talks = append(talks, k)
		case err := <-ended:
			t.Fatalf("a call ended early: %v", err)
		}
	}
	return func() {
		t.Helper()
		for _, k := range talks {
			if err := k.Hold(within(t, upWithin)); err != nil {
				t.Errorf("re-INVITE: %v", err)
			}
			k.HangUp()
			if err := <-ended; err != nil {
				t.Errorf("BYE: %v", err)
			}
		}
	}
}

// waitsFor waits until the removal of a node waits for exactly these things.
func waitsFor(t *testing.T, at *localcluster.Node, node string, want ...string) {
	t.Helper()
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		p, err := at.Admin.Plan(within(t, upWithin), api.PlanRequest{Kind: api.NodeRemove, Target: node})
		if err != nil || p.Removal == nil || !slices.EqualFunc(p.Removal.Waiting, want, strings.Contains) {
			return fmt.Sprintf("the removal is %+v, %v; want it to wait for %q", p.Removal, err, want)
		}
		return ""
	})
}

func stopsAsRemoved(t *testing.T, n *localcluster.Node) {
	t.Helper()
	select {
	case <-n.Done():
	case <-within(t, upWithin).Done():
		t.Fatalf("%s still runs", n.Name)
	}
	if last := n.LogTail(1); !strings.Contains(last, "this node was removed from the cluster") {
		t.Errorf("the last line of %s is %q", n.Name, last)
	}
}

//test:soak
func TestTheLeaderIsRemovedUnderCalls(t *testing.T) {
	t.Parallel()
	c := start(t, threeAlike, nil)
	leader, others := leaderAndOthers(t, c)
	at, users := others[0], subscribe(t, c, "remove", 7)
	straggler := newPhone(t, leader, users[6], nil)
	users = users[:6]
	phones := phonesAt(t, users, others...)
	register(t, append(phones, straggler)...)
	synced(t, at)
	hangUp := callsInARing(t, phones, users)

	does(t, "", "node", "remove", leader.Name, "--yes", "--no-wait", "--socket", at.AdminSocket())
	for _, n := range c.Nodes { // a front moves users only once it knows of the drain
		waitsFor(t, n, leader.Name, "must re-register", "calls must end", "1 phone must change")
		synced(t, n)
	}
	register(t, append(phones, straggler)...)
	waitsFor(t, at, leader.Name, "calls must end", "1 phone must change")
	hangUp()
	waitsFor(t, at, leader.Name, "1 phone must change")
	talk(t, straggler, users[0])

	hangUp = callsInARing(t, phones, users)
	if err := straggler.Unregister(within(t, upWithin)); err != nil {
		t.Fatal(err)
	}
	stopsAsRemoved(t, leader)
	hangUp()
	talkInARing(t, phones, users)
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		st, err := at.Admin.Status(within(t, upWithin))
		remains := slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return a.Node == leader.Name })
		if err != nil || !st.Quorum || len(st.Nodes) != 2 || len(st.Workers) != 6 || st.Users != len(users) || remains {
			return fmt.Sprintf("status %+v, %v", st, err)
		}
		return allSynced(t, at)
	})

	if err := leader.Start(); err != nil {
		t.Fatal(err)
	}
	stopsAsRemoved(t, leader)
}

func TestTheLeaderIsReplacedUnderCalls(t *testing.T) {
	t.Parallel()
	c := start(t, threeAlike, nil)
	at, old := c.Node("n1"), c.Node("n3")
	users := subscribe(t, c, "replace", 6)
	phones := phonesAt(t, users, c.Nodes...)
	register(t, phones...)
	// A new leader takes a worker process of the last second or so for a restarted one, and fails it over.
	started := time.Now()
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		if h, err := at.Admin.History(within(t, upWithin), started); len(h.Samples) < 3 {
			return fmt.Sprintf("the nodes have run for %d samples of a second, %v", len(h.Samples), err)
		}
		return ""
	})
	planned(t, at, "controller", "transfer", "n3")
	synced(t, at)
	hangUp := callsInARing(t, phones, users)

	does(t, "", "node", "replace", "n3", "--yes", "--socket", at.AdminSocket())
	stopsAsRemoved(t, old)
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		if out := does(t, "", "controller", "list", "--socket", at.AdminSocket()); !strings.Contains(out, "(revoked)") {
			return "the list does not show that n3 is revoked:\n" + out
		}
		return ""
	})
	talkInARing(t, phones, users)

	if err := os.RemoveAll(old.DataDir()); err != nil {
		t.Fatal(err)
	}
	does(t, tokenFor(t, c, "n3")+"\n", "cluster", "join", "-", "-c", old.ConfigFile())
	if err := old.Start(); err != nil {
		t.Fatal(err)
	}
	planned(t, at, "node", "resume", "n3")
	planned(t, at, "node", "giveback", "n3")
	servedBy(t, at, map[string]string{"p3": "p3", "i3": "i3", "s3": "s3"})
	ready(t, c)
	hangUp()
	talkInARing(t, phones, users)
}
