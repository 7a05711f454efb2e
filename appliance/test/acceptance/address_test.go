package acceptance

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
)

// TestCallsOverTCPGoOnWhileTheirAddressMoves drains a node and takes it back.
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
		for i := range rounds {
			want := rounds[i].Load() + 2 // the one under way may be nearly over
			eventually(t, 20*time.Second, func() string {
				if rounds[i].Load() < want && !t.Failed() {
					return "the call to " + users[calls+i] + " stands still"
				}
				return ""
			})
		}
	}
	goOn()
	for _, kind := range []string{api.NodeDrain, api.NodeResume} {
		carryOut(t, c.Node("n3"), kind, "n1")
		goOn()
		register(t, callees...) // those of p1 move to p2, and their dialogs do not
	}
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
