//go:build integration || soak

package acceptance

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// TestCallsOverTCPGoOnWhileTheirAddressMoves fails a node over and gives it back, then
// drains and resumes it.
// Each time the connections at its address are reset, while the calls of their phones
// are held and resumed all the time, from both sides.
func TestCallsOverTCPGoOnWhileTheirAddressMoves(t *testing.T) {
	t.Parallel()
	const calls = 4
	c := start(t, usual, nil)
	users := subscribe(t, c, "moving", 2*calls)
	synced(t, c.Node("n3"))
	callers := phonesAt(t, users[:calls], c.Node("n2"))
	register(t, callers...)

	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	var rounds [calls]atomic.Int64
	var callees []*phone.Phone
	for i, user := range users[calls:] {
		up := make(chan *phone.Talk, 2)
		talks := func(k *phone.Talk) { up <- k }
		callees = append(callees, newPhone(t, c.Node("n1"), user, func(cfg *phone.Config) { cfg.Transport, cfg.OnTalk = sipmsg.TCP, talks }))
		register(t, callees[i])
		wg.Go(func() {
			r, err := callers[i].Call(within(t, 2*time.Minute), "sip:"+user+"@"+domain, phone.CallOptions{OnTalk: talks})
			if err != nil || r.Status != 200 {
				t.Errorf("call to %s: %+v, %v", user, r, err)
			}
		})
		wg.Go(func() {
			if err := changeAgainAndAgain(ctx, up, &rounds[i]); err != nil {
				t.Errorf("call to %s: %v", user, err)
			}
		})
	}
	goOn := func() {
		var wants [calls]int64
		for i := range rounds {
			wants[i] = rounds[i].Load() + 2 // the one under way may be nearly over
		}
		for i, want := range wants {
			eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
				if rounds[i].Load() < want && !t.Failed() {
					return "the call to " + users[calls+i] + " stands still"
				}
				return ""
			})
		}
	}
	goOn()
	planned(t, c.Node("n1"), "controller", "transfer", "n1")
	for _, verb := range []string{"failover", "giveback"} {
		moveNode(t, c.Node("n1"), verb)
		goOn()
		register(t, callees...)
	}
	for _, kind := range []string{api.NodeDrain, api.NodeResume} {
		carryOut(t, c.Node("n3"), kind, "n1")
		goOn()
		register(t, callees...) // those of p1 move to p2, and their dialogs do not
	}
}

// moveNode runs "bellwether node failover" or "giveback" on the node itself, until its
// status shows the outcome.
func moveNode(t *testing.T, n *localcluster.Node, verb string) {
	t.Helper()
	away := verb == "failover"
	eventually.Empty(t, time.Minute, func() string {
		if h := planned(t, n, "node", verb, n.Name).Handover; h != nil && !h.Whole() {
			t.Errorf("node %s kept %v", verb, h)
		}
		st, err := n.Admin.Status(within(t, time.Minute))
		if err != nil {
			return err.Error()
		}
		self := st.Nodes[slices.IndexFunc(st.Nodes, func(o api.Node) bool { return o.Name == n.Name })]
		if self.FailedOver != away || (self.Holder != "") != away || away && self.Leader {
			return fmt.Sprintf("after node %s: %+v", verb, self)
		}
		for _, w := range st.Workers {
			if w.Node == n.Name && ((w.Standby == w.ID) != away || (w.Serving == w.ID) == away) {
				return fmt.Sprintf("after node %s: %+v", verb, w)
			}
		}
		return ""
	})
}

// changeAgainAndAgain has both ends of a call hold and resume it in turn, and counts
// how often. When ctx ends the call does.
func changeAgainAndAgain(ctx context.Context, up <-chan *phone.Talk, rounds *atomic.Int64) error {
	var ends [2]*phone.Talk
	for i := range ends {
		select {
		case ends[i] = <-up:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer ends[0].HangUp()
	pace := time.NewTicker(300 * time.Millisecond) // one call may have only so many transactions
	defer pace.Stop()
	for ; ctx.Err() == nil; rounds.Add(1) {
		for _, k := range ends {
			for _, change := range []func(context.Context) error{k.Hold, k.Resume} {
				<-pace.C
				limited, cancel := context.WithTimeout(context.Background(), soak.Timeout(10*time.Second))
				err := change(limited)
				cancel()
				if err != nil {
					return fmt.Errorf("changed by the callee %v: %w", k.Incoming, err)
				}
			}
		}
	}
	return nil
}
