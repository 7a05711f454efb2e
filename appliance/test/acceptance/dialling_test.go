//go:build integration || soak

package acceptance

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Phones on TCP dial all the time while the node that they are connected to is
// drained and resumed. The address does not move while one of their calls rings.
//
//test:soak
func TestDrainCostsNoCallThatIsBeingDialled(t *testing.T) {
	t.Parallel()
	const dialers = 3
	c := start(t, usual, nil)
	n1, n2, n3 := c.Node("n1"), c.Node("n2"), c.Node("n3")
	users := subscribe(t, c, "dialling", 2*dialers+2)
	synced(t, n3)
	overTCP := func(cfg *phone.Config) { cfg.Transport = sipmsg.TCP }
	call := func(caller *phone.Phone, user string) {
		r, err := caller.Call(within(t, time.Minute), "sip:"+user+"@"+domain, phone.CallOptions{Hold: 200 * time.Millisecond})
		if err != nil || r.Status != 200 {
			t.Errorf("call to %s: %d %s, %v", user, r.Status, r.Reason, err)
		}
	}

	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	var calls [dialers]atomic.Int64
	for i := range dialers {
		caller := newPhone(t, n1, users[2*i], overTCP)
		register(t, caller, newPhone(t, n2, users[2*i+1], nil))
		wg.Go(func() {
			for ; ctx.Err() == nil && !t.Failed(); calls[i].Add(1) {
				call(caller, users[2*i+1])
			}
		})
	}
	moreCalls := func() {
		for i := range calls {
			want := calls[i].Load() + 2
			eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
				if calls[i].Load() < want && !t.Failed() {
					return "no more calls of " + users[2*i]
				}
				return ""
			})
		}
	}

	rings, answer := make(chan struct{}), make(chan struct{})
	pickUp := sync.OnceFunc(func() { close(answer) })
	defer pickUp()
	caller, slowUser := newPhone(t, n1, users[2*dialers], overTCP), users[2*dialers+1]
	register(t, caller, newPhone(t, n2, slowUser, func(cfg *phone.Config) {
		cfg.Decide = func(context.Context, string) phone.Mode {
			close(rings)
			<-answer
			return phone.Answer
		}
	}))
	wg.Go(func() { call(caller, slowUser) })
	select {
	case <-rings:
	case <-within(t, 20*time.Second).Done():
		t.Fatal("the slow callee does not ring")
	}

	synced(t, n3)
	drain := api.PlanRequest{Kind: api.NodeDrain, Target: "n1"}
	plan, err := n3.Admin.Plan(within(t, 10*time.Second), drain)
	if err != nil {
		t.Fatal(err)
	}
	waited := false
	result, err := n3.Admin.RunPlan(within(t, 30*time.Second), api.PlanRun{Request: drain, Basis: plan.Basis}, func(p api.PlanProgress) {
		if p.State != api.Requested || !strings.HasPrefix(p.Text, "move the service address") {
			return
		}
		defer pickUp()
		moreCalls()
		nodes, err := n3.Admin.Nodes(within(t, 10*time.Second))
		if err != nil {
			t.Error(err)
		}
		for _, n := range nodes {
			waited = waited || n.Name == "n1" && (n.Holder == "" || n.Holder == "n1")
		}
	})
	if err != nil || result.Result != api.Done {
		t.Fatalf("drain n1: %s %s, %v", result.Result, result.Error, err)
	}
	if !waited {
		t.Error("the service address moved while a call rang over a connection to it")
	}
	moreCalls()
	carryOut(t, n3, api.NodeResume, "n1")
	moreCalls()
}
