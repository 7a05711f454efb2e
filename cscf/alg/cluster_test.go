package alg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/ha"
	"bellwether/media/codec"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

// cluster has a world for each of the nodes a, b, c and so on, at 198.51.100.1 and up.
type cluster struct {
	*cscftest.Cluster
	t     *testing.T
	nodes []*node
	calls int

	polls, loans atomic.Int32
	// network, if set, carries the requests for ports.
	network atomic.Pointer[func(deliver func() ([]byte, error)) ([]byte, error)]
	changed atomic.Pointer[chan struct{}] // closed at the next state
}

type node struct {
	*world
	cluster *cluster
	name    string
	addr    netip.Addr
	budget  *codec.Budget
	store   *leasedStore
	amr     atomic.Bool
}

func (n *node) HasAMR() bool { return n.amr.Load() }

func (n *node) Put(s session.Session) error {
	var busy bool
	n.locked(func() { busy = len(s.Streams) > 0 && slices.Contains(n.bound, s.Streams[0].Access.Local) })
	if busy {
		return errors.New("address already in use")
	}
	return n.world.Put(s)
}

// leasedStore takes no write from a deposed worker.
type leasedStore struct {
	ha.Store
	deposed atomic.Bool
	hung    atomic.Bool // no write ends
}

func (s *leasedStore) Put(g uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if s.hung.Load() {
		return
	}
	if !s.deposed.Load() {
		s.Store.Put(g, key, value, expires, durable)
	} else if durable != nil {
		go durable(ha.ErrNotServing)
	}
}

func runCluster(t *testing.T, name string, size int, test func(c *cluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &cluster{Cluster: cscftest.New(t), t: t}
			c.changed.Store(new(make(chan struct{})))
			for i := range byte(size) {
				n := &node{cluster: c, name: string('a' + i), addr: netip.AddrFrom4([4]byte{198, 51, 100, 1 + i}), budget: &codec.Budget{Limit: codec.Core}}
				c.Apply(state.Command{PutNode: &state.Node{Name: n.name, Service: n.addr, P: 5060, I: 4060, S: 6060, Controller: true}})
				n.world = &world{Cluster: c.Cluster, t: t, callee: "b", branch: "1", keyed: make(chan struct{}), group: c.AddGroup(state.PCSCF, n.name)}
				c.nodes = append(c.nodes, n)
				n.failOver()
			}
			for _, n := range c.nodes {
				n.startFront()
			}
			defer func() {
				for _, n := range c.nodes {
					n.stopFront()
					n.alg.Stop()
				}
				c.Sleep(time.Minute)
			}()
			c.Sleep(time.Second)
			test(c)
		})
	})
}

// change applies a command, and wakes the fronts.
func (c *cluster) change(cmd state.Command) {
	c.Apply(cmd)
	close(*c.changed.Swap(new(make(chan struct{}))))
	c.Settle()
}

func (c *cluster) set(name, value string) {
	c.change(state.Command{Set: &state.Set{Name: name, Value: value}})
	c.Sleep(time.Second)
}

func (c *cluster) wait(ctx context.Context, ok func(*state.State) bool) (*state.State, error) {
	for {
		changed := *c.changed.Load()
		if st := c.State(); ok(st) {
			return st, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *cluster) poll(ctx context.Context, g state.GroupID, query []byte) ([]byte, error) {
	c.polls.Add(1)
	return c.nodes[g-1].query(ctx, g, query)
}

func (c *cluster) ask(_ context.Context, g state.GroupID, query []byte) ([]byte, error) {
	if !bytes.HasPrefix(query, []byte(LoanQuery.Name)) {
		return nil, errors.New("there is no IBCF")
	}
	c.loans.Add(1)
	deliver := func() ([]byte, error) { return c.nodes[g-1].respond(context.Background(), query) }
	if carry := c.network.Load(); carry != nil {
		return (*carry)(deliver)
	}
	return deliver()
}

// depose replaces the ALG by one that has only the records. The old one does not know yet.
func (n *node) depose() (old *ALG) {
	n.locked(func() {
		if old = n.alg; old != nil {
			n.store.deposed.Store(true)
		}
		n.store = &leasedStore{Store: n.Store}
		n.alg = New(Config{Group: n.group, State: n.State, Store: n.store, Log: slog.New(slog.DiscardHandler), Query: n.cluster.ask, Codecs: n.budget})
		n.Store.Range(n.group, func(r ha.Record) bool { n.alg.Load(r); return true })
	})
	return old
}

func (n *node) failOver() {
	if old := n.depose(); old != nil {
		old.Stop()
	}
}

func (n *node) startFront() {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	n.sessions, n.stopFront = map[string]session.Session{}, func() { cancel(); wg.Wait() }
	wg.Go(func() {
		control.Run(ctx, control.Config{
			Node: n.name, Gateway: n, State: n.State, Query: n.cluster.poll, Wait: n.cluster.wait, Log: slog.New(slog.DiscardHandler),
			Bound: func() (bound []netip.AddrPort) { n.locked(func() { bound = n.bound }); return bound },
		})
	})
}

var (
	phoneEdge  = Edge{ID: 1, NAT: true, Flow: sipmsg.Flow{Transport: sipmsg.UDP, Remote: netip.MustParseAddrPort("203.0.113.7:5060")}}
	spreadEdge = Edge{ID: 2, Trunk: "t", Policy: state.RelayAlways, Flow: phoneEdge.Flow}
	pinnedEdge = Edge{ID: 2, Trunk: "t", Policy: state.RelayAlways, Flow: phoneEdge.Flow, Pinned: true}
)

// half is the session of one party of a call.
type half struct {
	node   *node
	callID string
	edge   Edge
	offer  string         // as it has left the ALG
	relay  netip.AddrPort // of the access side; zero if the INVITE was refused
}

// begin passes an initial INVITE. The world's next messages belong to it.
func (n *node) begin(callID string, from Direction, e Edge, body string) half {
	e.ID, e.User = e.ID+10*uint64(from), callID
	n.callID, n.caller, n.edge = callID, from, e
	h, m := half{node: n, callID: callID, edge: e}, n.message(from, 0, "1 INVITE", body)
	if n.alg.Pass(nil, m, from, e) == 0 {
		h.offer = string(m.Body())
		parsed, _ := sdp.Parse(h.offer, session.MaxStreams)
		at := describe(parsed)[0].RTP
		h.relay = netip.AddrPortFrom(at.Addr(), at.Port()-2*uint16(from.other()))
	}
	n.Settle()
	return h
}

func (n *node) dials(e Edge) half {
	n.cluster.calls++
	return n.begin(fmt.Sprint("call", n.cluster.calls), access, e, near(audio))
}

func (h half) reaches(n *node, e Edge) half { return n.begin(h.callID, core, e, h.offer) }

// addsVideo returns the callee that a node has just reached, with the relay of a second stream.
func (h half) addsVideo() half {
	m := h.node.message(core, 0, "2 UPDATE", far(audio, video))
	if h.relay = (netip.AddrPort{}); h.node.alg.Pass(nil, m, core, h.edge) == 0 {
		parsed, _ := sdp.Parse(string(m.Body()), session.MaxStreams)
		h.relay = describe(parsed)[1].RTP
	}
	return h
}

func (h half) end() { h.node.alg.Release(h.callID, h.edge) }

func (h half) wantAt(n *node) half {
	n.t.Helper()
	n.equal(h.relay.Addr(), n.addr)
	return h
}
