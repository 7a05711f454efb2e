//go:build integration || soak

package acceptance

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// homeAt returns the users, and their phones, who are at home at a P- and an S-CSCF.
func homeAt(t testing.TB, n *localcluster.Node, p, s string, users []string, phones []*phone.Phone) (u []string, ph []*phone.Phone) {
	t.Helper()
	whereabouts(t, n, users) // a follower learns of an assignment after the phone's 200
	for i, name := range users {
		at, err := n.Admin.User(within(t, 5*time.Second), "sip:"+name+"@"+domain)
		if err != nil {
			t.Fatal(err)
		}
		if at.PCSCF.Home == p && at.SCSCF.Home == s {
			u, ph = append(u, name), append(ph, phones[i])
		}
	}
	if len(u) < 2 {
		t.Fatalf("%d users are at home at %s and %s", len(u), p, s)
	}
	return u, ph
}

// registerAgain registers each phone, which tries again where it had no answer, as
// a phone does: what was on its way when its node fell silent is lost.
func registerAgain(t testing.TB, phones []*phone.Phone) {
	t.Helper()
	for _, p := range phones {
		eventually.Empty(t, soak.Timeout(15*time.Second), func() string {
			attempt, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			defer cancel()
			if err := p.Register(attempt); err != nil {
				return err.Error()
			}
			return ""
		})
	}
}

// TestALoneNodeGoesOn kills two of three nodes at once. What is left falls
// silent until an operator says that it may serve alone; that ends by itself
// when the others are back.
func TestALoneNodeGoesOn(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	n1, n2, n3 := c.Node("n1"), c.Node("n2"), c.Node("n3")
	users := subscribe(t, c, "lone", 16)
	phones := phonesAt(t, users, n1)
	e2e.Settle(t, c.Nodes...)
	register(t, phones...)
	users, phones = homeAt(t, n1, "p1", "s1", users, phones)
	if r := bellwether(t, "", "worker", "serve-alone", "p1", "--yes", "--socket", n1.AdminSocket()); r.code == 0 || !strings.Contains(r.err, "the cluster has a quorum") {
		t.Errorf("with a majority: %+v", r)
	}
	cutPower(t, n2, n3)
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		st, err := n1.Admin.Status(within(t, 2*time.Second))
		if err != nil || st.Quorum {
			return fmt.Sprintf("there is a quorum, or %v", err)
		}
		return ""
	})
	<-time.After(2 * time.Second) // every lease is over
	unanswered, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := phones[0].Register(unanswered); err == nil {
		t.Fatal("it is served though nobody lets it")
	}
	if r := bellwether(t, "", "worker", "serve-alone", "p2", "--yes", "--socket", n1.AdminSocket()); r.code == 0 || !strings.Contains(r.err, "run this on node n2") {
		t.Errorf("a worker of another node: %+v", r)
	}
	alarmed(t, n1, "silenced:n1")
	if w, err := n1.Admin.Worker(within(t, 5*time.Second), "p1"); err != nil || !w.Silent || w.Sync != "away" || w.Synced {
		t.Errorf("what nobody serves or backs up is shown as %+v, %v", w, err)
	}
	plan := read[api.Plan](t, does(t, "", "worker", "serve-alone", "--dry-run", "--json", "--socket", n1.AdminSocket()))
	if len(plan.Steps) != 3 || len(plan.Warnings) == 0 {
		t.Errorf("%+v", plan)
	}
	if res := read[api.PlanResult](t, does(t, "", "worker", "serve-alone", "--yes", "--json", "--socket", n1.AdminSocket())); res.Result != api.Done {
		t.Errorf("%+v", res)
	}
	alarmed(t, n1, "serving_alone:s1")
	if out := does(t, "", "worker", "list", "--socket", n1.AdminSocket()); !strings.Contains(out, "alone") {
		t.Errorf("the list of workers does not show it:\n%s", out)
	}
	registerAgain(t, phones)
	end(t, n1, "worker", 9) // and the next process hears of it, too
	registerAgain(t, phones)
	reachAll(t, phones, users, 3*time.Second)
	for _, n := range []*localcluster.Node{n2, n3} {
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
	}
	ready(t, c)
	synced(t, n1)
	servedBy(t, n1, map[string]string{"p1": "p1", "s1": "s1"})
	reachAll(t, phones, users, 3*time.Second)
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		st, err := n1.Admin.Status(within(t, 2*time.Second))
		if err != nil {
			return err.Error()
		}
		for _, w := range st.Workers {
			if w.Alone {
				return "worker " + w.ID + " still serves alone"
			}
		}
		if out := does(t, "", "audit", "--socket", n3.AdminSocket()); strings.Count(out, "worker serve-alone") != 3 {
			return "the audit log does not have it:\n" + out
		}
		return ""
	})
}
