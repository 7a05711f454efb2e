package webcall

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/webcall/balance"
	"bellwether/media/webcall/protocol"
)

const pollInterval = time.Second

// balancer redirects pages to proxies. Every front process has one.
type balancer struct {
	cfg     Config
	cluster role.Cluster

	mu     sync.Mutex
	counts *balance.Balancer
	up     map[state.GroupID]bool // whether the last poll was answered
}

// balance is role.Kind.Front.
func (c Config) balance(ctx context.Context, cluster role.Cluster) error {
	if c.BalancerPort == 0 {
		<-ctx.Done()
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b := &balancer{cfg: c, cluster: cluster, counts: balance.New(c.Policy, rand.New(rand.NewPCG(rand.Uint64(), 0)))}
	l, err := site{cfg: c, log: cluster.Log(), state: cluster.State, handle: b.handle, query: cluster.Query}.listen(ctx, c.BalancerPort)
	if err != nil {
		return fmt.Errorf("open webcall.balancer_port: %w", err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { b.listenToOthers(ctx) })
	wg.Go(func() {
		for b.poll(ctx); sleep(ctx, pollInterval); {
			b.poll(ctx)
		}
	})
	l.run(ctx)
	return nil
}

// poll replaces the counts by the proxies' own, which also drops the redirects whose
// tickets were not used.
func (b *balancer) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	up := map[state.GroupID]bool{}
	var wg sync.WaitGroup
	for _, id := range open(b.cluster.State()) {
		wg.Go(func() {
			var connections int
			err := ask(ctx, b.cluster.Query, id, query{Load: true}, &connections)
			b.mu.Lock()
			defer b.mu.Unlock()
			if up[id] = err == nil; err == nil {
				b.counts.Report(id, connections)
			}
		})
	}
	wg.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	for id := range b.up {
		if !up[id] {
			b.counts.Forget(id)
		}
	}
	b.up = up
}

// listenToOthers counts the redirects of the other balancers.
func (b *balancer) listenToOthers(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case message := <-b.cluster.Broadcasts():
			if len(message) == 4 {
				b.mu.Lock()
				b.counts.Add(binary.BigEndian.Uint32(message))
				b.mu.Unlock()
			}
		}
	}
}

// pick chooses among the proxies that answered the last poll; among all if none did,
// as just after a takeover.
func (b *balancer) pick(st *state.State) (state.GroupID, bool) {
	all := slices.Sorted(maps.Values(open(st)))
	b.mu.Lock()
	defer b.mu.Unlock()
	if up := slices.DeleteFunc(slices.Clone(all), func(id state.GroupID) bool { return !b.up[id] }); len(up) > 0 {
		all = up
	}
	return b.counts.Pick(all)
}

func (b *balancer) handle(c *conn, m protocol.Message) {
	st := b.cluster.State()
	switch {
	case m.Type == protocol.Error:
	case m.Type != protocol.WebCall:
		c.fault(m, 400, "%s is not expected at a balancer", m.Type)
	case m.Resume != "":
		token, err := verify(keyFor(st, callUse), m.Resume)
		if err != nil {
			c.fault(m, 403, "the call token %v", err)
		} else if !redirect(st, c, m, token.Proxy) {
			c.send(protocol.Message{Type: protocol.Error, Call: m.Call, Code: 503, Reason: "the call is not served now", Ref: m.Seq})
		}
	default:
		if _, r := b.cfg.admit(st, c, m, nil); r != nil {
			c.reject(m, r)
		} else if id, ok := b.pick(st); ok && redirect(st, c, m, id) {
			b.cluster.Broadcast(binary.BigEndian.AppendUint32(nil, id))
			c.close()
		} else {
			c.reject(m, errNoProxy)
		}
	}
}

// redirect sends the page to the server of a group, and reports whether there is one.
func redirect(st *state.State, c *conn, m protocol.Message, to state.GroupID) bool {
	g, _ := st.Group(to)
	uri := uriOf(st, g.Serving, c.raw)
	if uri != "" {
		c.send(protocol.Message{Type: protocol.Redirect, Call: m.Call, URI: uri, Ticket: newTicket(st, to), TTL: uint32(ticketLifetime.Seconds())})
	}
	return uri != ""
}
