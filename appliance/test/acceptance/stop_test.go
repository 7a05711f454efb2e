//go:build integration || soak

package acceptance

import (
	"context"
	"sync"
	"testing"
	"time"

	"bellwether/packaging/soak"
)

// TestANodeThatStopsHandsOver stops a node in order, as its service manager does,
// while its users write to each other: its partner and the holder of its address
// are there before it is gone, so nobody waits for a lease to end.
func TestANodeThatStopsHandsOver(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	users := subscribe(t, c, "stop", 12)
	n1 := c.Node("n1")
	phones := phonesAt(t, users, n1, c.Node("n2"), c.Node("n3"))
	synced(t, c.Node("n3"))
	register(t, phones...)
	held := holding(t, phones[0], users[3], 10*time.Second)

	// From a phone of n1 to each of three users, ten a second.
	ctx, cancel := context.WithCancel(t.Context())
	var watch, sending sync.WaitGroup
	longest := make([]time.Duration, 3)
	for i := range longest {
		sending.Add(1)
		watch.Go(func() {
			sent := sync.OnceFunc(sending.Done)
			defer sent()
			last := time.Now()
			for ctx.Err() == nil {
				mctx, done := context.WithTimeout(context.WithoutCancel(ctx), soak.Timeout(5*time.Second))
				status, err := phones[0].Message(mctx, "sip:"+users[1+i]+"@"+domain, "probe")
				done()
				if err != nil || status != 200 {
					t.Errorf("a message to %s: %d, %v", users[1+i], status, err)
				}
				longest[i] = max(longest[i], time.Since(last))
				last = time.Now()
				sent()
				<-time.After(20 * time.Millisecond)
			}
		})
	}
	sending.Wait()
	began := time.Now()
	if err := n1.Stop(); err != nil {
		t.Error(err)
	}
	t.Logf("it stopped after %v", time.Since(began))
	took := servedBy(t, c.Node("n3"), map[string]string{"p1": "p2", "i1": "i2", "s1": "s2"})
	if soak.Exceeds(took, 500*time.Millisecond) {
		t.Errorf("the partner serves %v after the node has stopped", took)
	}
	reachAll(t, phones, users, 2500*time.Millisecond)
	cancel()
	watch.Wait()
	t.Logf("messages took %v at most", longest)
	for _, d := range longest { // a lost datagram costs T1
		if soak.Exceeds(d, time.Second) {
			t.Errorf("a message took %v: as long as the end of a lease", d)
		}
	}
	if err := n1.Start(); err != nil {
		t.Fatal(err)
	}
	held()
	synced(t, c.Node("n3"))
	reachAll(t, phones, users, 2500*time.Millisecond)
	recorded(t, c, 1+2*len(users))
}
