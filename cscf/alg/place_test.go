package alg

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/media/codec"
	"bellwether/media/relay/session"
	"bellwether/packaging/soak"
)

func TestACallIsRelayedOnce(t *testing.T) {
	runCluster(t, "the callee joins the caller's relay, also with later video and after a failover", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		caller := a.dials(phoneEdge).wantAt(a)
		callee := caller.reaches(b, phoneEdge).wantAt(a)
		a.pass(core, 200, "1 INVITE", b.pass(access, 200, "1 INVITE", near(audio)))
		b.failOver()
		c.Sleep(2 * time.Second)
		b.has(b.pass(access, 0, "2 INVITE", near(audio, video)), "IP4 198.51.100.1", "!video 0")
		a.installed(2)
		b.installed(0)
		for query, want := range map[string]string{"media guests": `{"1":1}`, `media summaries ["call1"]`: `"Nodes":["a"]`} {
			reply, _ := b.alg.Queries().Respond(context.Background(), []byte(query))
			b.has(string(reply), want)
		}
		callee.end()
		a.installed(1)
	})
	runCluster(t, "the next holder gets a guest's session at once, and only that one is handed over", 3, func(c *cluster) {
		a, b, next := c.nodes[0], c.nodes[1], c.nodes[2]
		caller := a.dials(phoneEdge)
		caller.reaches(b, phoneEdge)
		caller.end()
		b.dials(phoneEdge)
		want := a.installed(1)
		want.Resume, want.Handovers = []byte("reserved"), 1
		a.signalKeys(session.Report{ID: want.ID, Resume: want.Resume})
		c.Sleep(time.Minute)
		a.stopFront()
		a.alg.Stop()
		c.change(state.Command{MoveAddress: &state.MoveAddress{Node: "a", From: "a", To: "c"}})
		a.equal(next.installed(1), want)
		b.failOver()
		a.equal(next.installed(1), want)
		a.equal(b.installed(1).Handovers, 0)
	})
	runCluster(t, "a trunk joins the phone's relay, unless it is pinned", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		b.dials(phoneEdge).reaches(a, spreadEdge).wantAt(b)
		b.dials(phoneEdge).reaches(a, pinnedEdge).wantAt(a)
	})
}

func TestANodeThatDoesNotFitGetsNoGuest(t *testing.T) {
	for name, spoil := range map[string]func(c *cluster, own, other *node, e *Edge){
		"it is drained": func(c *cluster, _, _ *node, _ *Edge) {
			c.change(state.Command{SetMode: &state.SetMode{Worker: "p2", Mode: state.Drained}})
		},
		"it is leaving":             func(c *cluster, _, _ *node, _ *Edge) { c.set(state.RemovalSetting+"b", state.RemovalGraceful) },
		"its front is down":         func(_ *cluster, _, other *node, _ *Edge) { other.stopFront() },
		"it lacks AMR":              func(_ *cluster, own, _ *node, _ *Edge) { own.amr.Store(true) },
		"its codec process is down": func(_ *cluster, _, other *node, _ *Edge) { other.locked(func() { other.totals.CodecsDown = true }) },
		"it lacks a public address": func(c *cluster, _, _ *node, _ *Edge) { c.set(state.MediaPublicSetting, "198.51.100.1=192.0.2.1") },
		"the range has few ports":   func(c *cluster, _, _ *node, _ *Edge) { c.set(state.MediaPortsSetting, "10000-10031") },
		"the call is an emergency":  func(_ *cluster, _, _ *node, e *Edge) { e.Emergency = true },
		"it lacks IPv6": func(c *cluster, _, _ *node, e *Edge) {
			n, _ := c.State().Node("a")
			n.Service6, e.Flow.Remote = netip.MustParseAddr("2001:db8::1"), netip.MustParseAddrPort("[2001:db8::7]:5060")
			c.change(state.Command{PutNode: &n})
		},
	} {
		runCluster(t, name, 2, func(c *cluster) {
			a, b, e := c.nodes[0], c.nodes[1], spreadEdge
			spoil(c, a, b, &e)
			c.Sleep(time.Minute)
			b.dials(phoneEdge).reaches(a, e)
			for range 4 {
				a.dials(e)
			}
			a.installed(5)
		})
	}
}

func TestALostPollAttractsNoCall(t *testing.T) {
	runCluster(t, "the link ends during a long poll", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		c.Sleep(2 * time.Minute)
		b.stopFront()
		c.Settle()
		for range 4 {
			a.dials(spreadEdge)
		}
		a.installed(4)
		b.startFront()
		c.Sleep(time.Second)
		a.dials(spreadEdge)
		b.installed(1)
	})
}

func TestAGuestAddsAStreamWhileItsHostDoesNotReply(t *testing.T) {
	for name, fault := range map[string]func(c *cluster, host, guest *node){
		"the guest has failed over": func(_ *cluster, _, guest *node) { guest.failOver() },
		"the host has no service": func(c *cluster, host, _ *node) {
			g, _ := c.State().Group(host.group)
			c.change(state.Command{Unserve: &state.Unserve{Group: g.ID, Epoch: g.Epoch}})
		},
		"the range has grown": func(c *cluster, _, _ *node) { c.set(state.MediaPortsSetting, "10000-29999") },
	} {
		runCluster(t, name, 2, func(c *cluster) {
			a, b := c.nodes[0], c.nodes[1]
			caller := a.dials(phoneEdge)
			caller.reaches(b, phoneEdge).wantAt(a)
			caller.end()
			b.pass(access, 200, "1 INVITE", near(audio))
			c.network.Store(new(unreachable))
			fault(c, a, b)
			c.Sleep(time.Second)
			b.pass(access, 0, "2 INVITE", near(audio, video))
			b.pass(core, 200, "2 INVITE", far(audio, video))
			added := a.stream(1).Access.Local
			a.equal(added.Addr(), a.addr)
			a.equal(added != a.stream(0).Access.Local, true)
		})
	}
	runCluster(t, "a request whose reply is lost has not returned that stream", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		c.set(state.MediaPortsSetting, "10000-10319")
		callee := a.dials(phoneEdge).reaches(b, phoneEdge).wantAt(a)
		c.loans.Store(0)
		c.network.Store(new(func(deliver func() ([]byte, error)) ([]byte, error) {
			if reply, err := deliver(); c.loans.Load() == 1 { // it only fetches the ticket
				return reply, err
			}
			return unreachable(nil)
		}))
		b.failOver()
		c.Sleep(time.Second)
		added := callee.addsVideo().wantAt(a)
		for range 80 {
			a.equal(a.dials(pinnedEdge).relay != added.relay, true)
		}
	})
	runCluster(t, "the end of its spare ports raises no alarm", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		c.set(state.MediaPortsSetting, "10000-10191") // 3 streams are spare
		a.dials(phoneEdge).reaches(b, phoneEdge).wantAt(a)
		b.pass(access, 200, "1 INVITE", near(audio))
		c.network.Store(new(unreachable))
		b.equal(b.alg.Pass(nil, b.message(access, 0, "2 INVITE", near(audio, video, video, video, video)), access, b.edge), 488)
		b.equal(b.alg.Stats().Exhausted, false)
	})
}

func unreachable(func() ([]byte, error)) ([]byte, error) { return nil, errors.New("lost") }

func TestAGuestTranscodesWithinItsHostsBudget(t *testing.T) {
	runCluster(t, "one call fits", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		a.budget.SetLimit(codec.Cost("opus"))
		transcodes := func(h half) bool {
			ok := h.node.alg.Transcode(nil, h.callID, h.edge)
			c.Settle()
			return ok
		}
		call := func(to *node) half { return a.dials(phoneEdge).reaches(to, phoneEdge) }
		first, second, local := call(b).wantAt(a), call(b).wantAt(a), call(a)
		a.equal([]bool{transcodes(first), transcodes(second), transcodes(local)}, "[true false false]")
		a.equal(transcodes(call(b).wantAt(b)), true)
		first.end()
		c.Settle()
		a.equal(transcodes(local), true)
	})
}

func TestTheBusiestNodesShareOfTrunkCalls(t *testing.T) {
	for _, size := range []int{3, 9} {
		runCluster(t, fmt.Sprint(size, " nodes"), size, func(c *cluster) {
			const calls = 180
			random, ibcf, counts := rand.New(rand.NewPCG(1, 2)), c.nodes[0], make([]int, size)
			for i := range calls {
				var first, second half
				switch home := c.nodes[random.IntN(size)]; i % 3 {
				case 0:
					first = home.dials(phoneEdge)
					second = first.reaches(ibcf, spreadEdge)
				case 1:
					first = ibcf.dials(spreadEdge)
					second = first.reaches(home, phoneEdge)
				default: // the phone is not relayed
					first = ibcf.dials(spreadEdge)
					second = first
				}
				ibcf.equal(second.relay.Addr(), first.relay.Addr())
				counts[first.relay.Addr().As4()[3]-1]++
				c.Sleep(10 * time.Millisecond)
			}
			share := float64(slices.Max(counts)*size) / calls
			if c.t.Logf("calls by node %v: the busiest has %.2f times the mean", counts, share); share > 1.3 {
				c.t.Fail()
			}
		})
	}
}

func TestLoansOfPorts(t *testing.T) {
	runCluster(t, "idle nodes ask for none, and poll a guest twice a minute", 3, func(c *cluster) {
		c.Sleep(2 * time.Minute)
		c.polls.Store(0)
		c.loans.Store(0)
		c.Sleep(time.Minute)
		c.nodes[0].equal([]int32{c.polls.Load(), c.loans.Load()}, []int{3 * (12 + 2*2), 0})
	})
	runCluster(t, "a phone whose address is full uses another, and the ports come back", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		c.set(state.MediaPortsSetting, "10000-10319") // 80 streams, 5 of them spare
		fill := func(n *node, e Edge) (all []half) {
			for h := n.dials(e); h.relay.IsValid(); h = n.dials(e) {
				all = append(all, h)
			}
			return all
		}
		all := fill(a, phoneEdge)
		a.equal(len(all) >= 75+58, true)
		for _, h := range all {
			h.end()
		}
		c.Sleep(time.Minute)
		a.equal(len(fill(b, pinnedEdge)) >= 73, true)
	})
	runCluster(t, "a host whose disk hangs keeps no request waiting, and lends again afterwards", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		a.store.hung.Store(true)
		b.failOver()
		c.Sleep(10 * time.Second)
		a.dials(phoneEdge).reaches(b, phoneEdge).wantAt(b)
		a.store.hung.Store(false)
		c.Sleep(time.Minute)
		a.dials(phoneEdge).reaches(b, phoneEdge).wantAt(a)
	})
	runCluster(t, "a removed guest gives all back", 2, func(c *cluster) {
		c.set(state.MediaPortsSetting, "10000-10319")
		c.change(state.Command{RemoveWorker: &state.RemoveWorker{ID: "p2"}})
		for range 80 {
			c.nodes[0].dials(pinnedEdge).wantAt(c.nodes[0])
		}
	})
	runCluster(t, "a spare port that another program binds is not used", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		c.set(state.MediaPortsSetting, "10000-10319")
		last := a.dials(phoneEdge).reaches(b, phoneEdge).wantAt(a).relay
		next := netip.AddrPortFrom(a.addr, 10000+(last.Port()-10000+portsPerStream)%320)
		a.locked(func() { a.bound = []netip.AddrPort{next} })
		c.loans.Store(0)
		for i := 0; i < 180 && c.loans.Load() == 0; i++ { // until the guest returns it
			c.Sleep(time.Second)
		}
		a.equal(a.dials(phoneEdge).reaches(b, phoneEdge).wantAt(a).relay != next, true)
		for _, n := range []*node{b, a} { // nor once it has gone back to the host
			for range 100 {
				caller := a.dials(phoneEdge)
				for _, h := range []half{caller, caller.reaches(n, phoneEdge)} {
					a.equal(h.relay != next, true)
					h.end()
				}
			}
		}
	})
	runCluster(t, "a guest that meets a bound port learns of the others at once", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		last := a.dials(phoneEdge).reaches(b, phoneEdge).wantAt(a).relay.Port()
		for i := range uint16(3) {
			port := 10000 + (last-10000+(i+1)*portsPerStream)%10000
			a.locked(func() { a.bound = append(a.bound, netip.AddrPortFrom(a.addr, port)) })
		}
		a.dials(phoneEdge).reaches(b, phoneEdge)
		a.installed(3)
		a.dials(phoneEdge).reaches(b, phoneEdge)
		a.installed(5)
	})
	runCluster(t, "the ports of a guest's ended calls are free before the next scan", 2, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		c.set(state.MediaPortsSetting, "10000-10319")
		var guests []half
		for range 30 {
			caller := a.dials(phoneEdge)
			h := caller.reaches(b, phoneEdge).wantAt(a)
			caller.end()
			a.locked(func() { guests, a.bound = append(guests, h), append(a.bound, h.relay) })
		}
		c.Sleep(150 * time.Second)
		a.locked(func() { a.bound = nil })
		for _, h := range guests {
			h.end()
		}
		c.Sleep(2 * time.Second)
		for range 70 {
			a.dials(pinnedEdge).wantAt(a)
		}
	})
}

// unreliable delays, loses and repeats requests, and loses replies.
func unreliable(random *rand.Rand) func(func() ([]byte, error)) ([]byte, error) {
	var mu sync.Mutex
	return func(deliver func() ([]byte, error)) ([]byte, error) {
		mu.Lock()
		fault, delay := random.IntN(8), time.Duration(random.IntN(1500))*time.Millisecond
		mu.Unlock()
		switch fault {
		case 0, 1:
			time.AfterFunc(delay, func() { _, _ = deliver() })
		case 2:
			_, _ = deliver()
		case 3:
			time.Sleep(delay)
		}
		if fault == 1 || fault == 2 {
			return nil, errors.New("lost")
		}
		return deliver()
	}
}

func TestNoPortIsGivenTwice(t *testing.T) {
	seed := uint64(soak.Seed(t))
	runCluster(t, "through failovers, new ranges and an unreliable network", 3, func(c *cluster) {
		random := rand.New(rand.NewPCG(seed, 1))
		c.set(state.MediaPortsSetting, "10000-10479")
		c.network.Store(new(unreliable(rand.New(rand.NewPCG(seed, 2)))))
		var live []half
		guests := 0
		note := func(h half) bool {
			if !h.relay.IsValid() {
				return false
			}
			for _, o := range live {
				if p, q := h.relay.Port(), o.relay.Port(); o.relay.Addr() == h.relay.Addr() && max(p, q)-min(p, q) < portsPerStream {
					c.t.Fatalf("%s got %v, and %s has %v", h.callID, h.relay, o.callID, o.relay)
				}
			}
			if live = append(live, h); h.relay.Addr() != h.node.addr {
				guests++
			}
			return true
		}
		for range 500 {
			switch n, step := c.nodes[random.IntN(3)], random.IntN(200); {
			case step < 6:
				time.AfterFunc(time.Duration(step)*300*time.Millisecond, n.depose().Stop)
			case step == 6:
				low := 10000 + 2*random.IntN(9)
				c.set(state.MediaPortsSetting, fmt.Sprint(low, "-", low+479))
			default:
				if caller := n.dials([]Edge{phoneEdge, spreadEdge}[step%2]); note(caller) {
					callee := caller.reaches(c.nodes[random.IntN(3)], phoneEdge)
					if note(callee) && step%4 == 0 {
						if step%16 == 0 {
							callee.node.failOver()
						}
						note(callee.addsVideo())
					}
				}
			}
			for len(live) > 180 {
				h := live[random.IntN(len(live))]
				h.end()
				live = slices.DeleteFunc(live, func(o half) bool { return o.callID == h.callID && o.edge == h.edge })
			}
			c.Sleep(50 * time.Millisecond)
		}
		if c.t.Log(guests, "sessions were at another node"); guests < 50 {
			c.t.Fail()
		}
	})
}
