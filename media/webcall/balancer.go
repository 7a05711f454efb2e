package webcall

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/webcall/balance"
	"bellwether/media/webcall/protocol"
)

const (
	pollInterval  = time.Second
	confirmMaxAge = 10 * time.Millisecond  // of the reply on which a redirect relies
	confirmWait   = 250 * time.Millisecond // for that reply, before another proxy is tried
)

// balancer redirects pages to proxies. Every front process has one.
type balancer struct {
	cfg     func() Config
	cluster role.Cluster

	mu      sync.Mutex
	policy  balance.Policy // of counts
	counts  *balance.Balancer
	proxies map[server]*liveness
}

// server is a group at one worker. What is known of it ends with a takeover.
type server struct {
	group  state.GroupID
	worker string
}

type liveness struct {
	confirmation refresher
	down         atomic.Bool // the last query has failed
}

// balance is role.Kind.Front.
func (n *node) balance(ctx context.Context, cluster role.Cluster) error {
	c := n.cfg()
	if c.BalancerPort == 0 {
		<-ctx.Done()
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b := &balancer{cfg: n.cfg, cluster: cluster}
	b.followPolicy()
	l, err := site{cfg: n.cfg, log: cluster.Log(), state: cluster.State, handle: b.handle, query: cluster.Query}.listen(ctx, c.BalancerPort)
	if err != nil {
		return fmt.Errorf("open webcall.balancer_port: %w", err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { b.listenToOthers(ctx) })
	wg.Go(func() {
		for b.poll(ctx); sleep(ctx, pollInterval); {
			b.followPolicy()
			b.poll(ctx)
		}
	})
	l.run(ctx)
	return nil
}

// followPolicy begins to count anew if the policy has changed.
func (b *balancer) followPolicy() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if policy := b.cfg().Policy; b.counts == nil || policy != b.policy {
		b.policy, b.counts = policy, balance.New(policy, rand.New(rand.NewPCG(rand.Uint64(), 0)))
	}
}

// candidates returns the proxies that take new calls, and forgets the others.
func (b *balancer) candidates() map[state.GroupID]*liveness {
	b.mu.Lock()
	defer b.mu.Unlock()
	st, before, byGroup := b.cluster.State(), b.proxies, map[state.GroupID]*liveness{}
	b.proxies = map[server]*liveness{}
	for _, id := range open(st) {
		g, _ := st.Group(id)
		at := server{id, g.Serving}
		b.proxies[at] = cmp.Or(before[at], &liveness{})
		byGroup[id] = b.proxies[at]
	}
	for at := range before {
		if byGroup[at.group] == nil {
			b.counts.Forget(at.group)
		}
	}
	return byGroup
}

// load asks a proxy for its number of calls.
func (b *balancer) load(ctx context.Context, id state.GroupID, l *liveness) (connections int, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	connections, err := role.AskOnce(ctx, role.Sender(b.cluster.Query).To(id), LoadQuery, true)
	l.down.Store(err != nil)
	return connections, err == nil
}

// poll replaces the counts by the proxies' own, which also drops the redirects whose
// tickets were not used.
func (b *balancer) poll(ctx context.Context) {
	var wg sync.WaitGroup
	for id, l := range b.candidates() {
		wg.Go(func() {
			if connections, ok := b.load(ctx, id, l); ok {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.counts.Report(id, connections)
			}
		})
	}
	wg.Wait()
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

// pick chooses a proxy that answers now: a page that is sent to an unplugged node waits for
// its own timeout. If none answers, it chooses among all.
func (b *balancer) pick() (state.GroupID, bool) {
	for tried := map[*liveness]bool{}; ; {
		proxies := b.candidates()
		all := slices.Sorted(maps.Keys(proxies))
		up := slices.DeleteFunc(slices.Clone(all), func(id state.GroupID) bool { return tried[proxies[id]] || proxies[id].down.Load() })
		id, ok := b.pickOf(up)
		if !ok {
			return b.pickOf(all)
		}
		l, wait := proxies[id], confirmWait
		if len(all) == 1 {
			wait = pollInterval // by then its standby has taken over
		}
		if l.confirmation.await(confirmMaxAge, wait, func() { b.load(context.Background(), id, l) }) && !l.down.Load() {
			return id, true
		}
		tried[l] = true
	}
}

func (b *balancer) pickOf(candidates []state.GroupID) (state.GroupID, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.counts.Pick(candidates)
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
		if _, r := b.cfg().admit(st, c, m, nil); r != nil {
			c.reject(m, r)
		} else if id, ok := b.pick(); ok && redirect(b.cluster.State(), c, m, id) {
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
