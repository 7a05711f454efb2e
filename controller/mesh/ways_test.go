package mesh_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/mesh"
	"bellwether/controller/mesh/meshtest"
	"bellwether/packaging/eventually"
)

// cable is what lies between two nodes, in the one direction in which
// connections are opened. Whoever sends into a cut direction sees what it would
// see of packets that are lost: nothing.
type cable struct {
	net.Listener
	host  machine.Machine
	to    string       // where it leads
	from  net.Dialer   // with the address of the node that dials
	forth *atomic.Bool // cut from the node that dials to the other one
	back  *atomic.Bool // cut the other way
	wg    sync.WaitGroup
}

func (c *cable) serve() {
	for {
		near, err := c.Accept()
		if err != nil {
			return
		}
		c.wg.Go(func() {
			defer near.Close()
			if c.forth.Load() || c.back.Load() { // no handshake of TCP gets through
				_, _ = io.Copy(io.Discard, near)
				return
			}
			far, err := c.host.Dial(context.Background(), c.from, "tcp", c.to)
			if err != nil {
				return
			}
			defer far.Close()
			var wg sync.WaitGroup
			wg.Go(func() { carry(near, far, c.forth) })
			wg.Go(func() { carry(far, near, c.back) })
			wg.Wait()
		})
	}
}

// carry copies until an end; what comes while it is cut is lost, and with it
// all that follows, as TCP then waits for it.
func carry(from, to net.Conn, cut *atomic.Bool) {
	b := make([]byte, 32<<10)
	for lost := false; ; {
		n, err := from.Read(b)
		lost = lost || cut.Load()
		if !lost {
			_, _ = to.Write(b[:n])
		}
		if err != nil {
			if !lost {
				_ = to.Close()
			}
			return
		}
	}
}

// triangle is three nodes a, b and c; a and b are connected by cables.
type triangle struct {
	ca     *meshtest.CA
	node   map[string]*mesh.Mesh
	addr   map[string]map[string]string // by who dials, and whom
	ab, ba atomic.Bool                  // cut, in that direction
}

// newTriangle is for a test that simulate runs.
func newTriangle(t *testing.T) *triangle {
	t.Helper()
	ca := meshtest.NewCA(t, "c1")
	tr := &triangle{ca: ca, node: map[string]*mesh.Mesh{}, addr: map[string]map[string]string{}}
	ip := map[string]string{"a": "127.0.0.21", "b": "127.0.0.22", "c": "127.0.0.23"}
	real := map[string]string{}
	for n := range ip {
		real[n] = ip[n] + ":7400"
	}
	host := virtual.MachineOf(t)
	lay := func(from, to string, forth, back *atomic.Bool) string {
		l, err := host.Listen(net.ListenConfig{}, "tcp", ip[to]+":7401")
		if err != nil {
			t.Fatal(err)
		}
		c := &cable{Listener: l, host: host, to: real[to], forth: forth, back: back}
		c.from.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip[from]), 0))
		c.wg.Go(c.serve)
		t.Cleanup(func() {
			_ = l.Close()
			c.wg.Wait()
		})
		return l.Addr().String()
	}
	for from := range ip {
		tr.addr[from] = map[string]string{}
		for to := range ip {
			tr.addr[from][to] = real[to]
		}
	}
	tr.addr["a"]["b"] = lay("a", "b", &tr.ab, &tr.ba)
	tr.addr["b"]["a"] = lay("b", "a", &tr.ba, &tr.ab)
	for n := range ip {
		cfg := config(t, ca, n, real[n])
		for o := range ip {
			cfg.Members = append(cfg.Members, mesh.Member{Name: o, Addr: tr.addr[n][o]})
		}
		m, err := mesh.Listen(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Close() })
		tr.node[n] = m
		go echo(m.Handle("bw-link/1"), n)
	}
	return tr
}

// ask says something to a node over a new connection, and reads the answer.
func (tr *triangle) ask(ctx context.Context, from, to string) (net.Conn, error) {
	c, err := tr.node[from].Dial(ctx, tr.addr[from][to], to, "bw-link/1")
	if err != nil {
		return nil, err
	}
	want := fmt.Sprintf("%s:%s:hello", to, from)
	got := make([]byte, len(want))
	_ = c.SetDeadline(time.Now().Add(2 * time.Second))
	if _, err = io.WriteString(c, "hello"); err == nil {
		_, err = io.ReadFull(c, got)
	}
	if err == nil && string(got) != want {
		err = fmt.Errorf("read %q, want %q", got, want)
	}
	_ = c.SetDeadline(time.Time{})
	return c, err
}

// TestACutWayIsGoneRound: what was open between two nodes ends soon, at both
// ends, and what is opened then reaches the other one, who sees who it is.
func TestACutWayIsGoneRound(t *testing.T) {
	for _, tt := range []struct {
		name   string
		ab, ba bool
	}{
		{"in both directions", true, true},
		{"from a to b", true, false},
		{"from b to a", false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				tr := newTriangle(t)
				var open []net.Conn
				for _, ends := range [][2]string{{"a", "b"}, {"b", "a"}, {"a", "c"}} {
					c, err := tr.ask(context5(t), ends[0], ends[1])
					if err != nil {
						t.Fatal(err)
					}
					defer c.Close()
					open = append(open, c)
				}
				for _, m := range tr.node {
					eventually.True(t, 5*time.Second, "no link is cut", func() bool { return len(m.Cuts()) == 0 }) // c is asked to help while they start
				}
				tr.ab.Store(tt.ab)
				tr.ba.Store(tt.ba)
				for _, c := range open[:2] {
					_ = c.SetReadDeadline(time.Now().Add(5 * time.Second))
					if _, err := c.Read(make([]byte, 1)); err == nil || isTimeout(err) {
						t.Errorf("a connection over the cut way: %v, want its end", err)
					}
				}
				for _, ends := range [][2]string{{"a", "b"}, {"b", "a"}} {
					c, err := tr.ask(context5(t), ends[0], ends[1])
					if err != nil {
						t.Fatalf("from %s to %s: %v", ends[0], ends[1], err)
					}
					defer c.Close()
				}
				for n, m := range tr.node { // also the one in between
					if got := fmt.Sprint(m.Cuts()); got != "[{a b}]" {
						t.Errorf("node %s says that %s is cut, want [{a b}]", n, got)
					}
				}
				_ = open[2].SetDeadline(time.Now().Add(5 * time.Second))
				if _, err := io.WriteString(open[2], "x"); err != nil {
					t.Errorf("the connection with the third node: %v", err)
				} else if _, err := open[2].Read(make([]byte, 1)); err != nil {
					t.Errorf("the connection with the third node: %v", err)
				}
			})
		})
	}
}

// TestAllReconnectForAWhileWhenAWayIsCut: so say its ends, and the node in between.
func TestAllReconnectForAWhileWhenAWayIsCut(t *testing.T) {
	simulate(t, func(t *testing.T) {
		tr := newTriangle(t)
		eachSays := func(want bool) {
			t.Helper()
			said := map[string]bool{}
			eventually.True(t, 5*time.Second, fmt.Sprint("all say that reconnecting is ", want), func() bool {
				for by, m := range tr.node {
					for of := range tr.node {
						if m.Reconnecting(of) == want {
							said[by+of] = true
						}
					}
					if m.Reconnecting("nobody") {
						t.Fatalf("%s says that a node reconnects which is no member", by)
					}
				}
				return len(said) == len(tr.node)*len(tr.node)
			})
		}
		for _, ends := range [][2]string{{"a", "b"}, {"b", "a"}} {
			c, err := tr.ask(context5(t), ends[0], ends[1])
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		eachSays(false)
		tr.ab.Store(true)
		eachSays(true)
		eachSays(false)
	})
}

func isTimeout(err error) bool {
	ne, ok := err.(net.Error)
	return ok && ne.Timeout()
}

// TestAProcessWithoutAPortGoesRound once that of its node says which way, and
// directly again when it says so.
func TestAProcessWithoutAPortGoesRound(t *testing.T) {
	simulate(t, func(t *testing.T) {
		tr := newTriangle(t)
		cfg := config(t, tr.ca, "a", "127.0.0.21:0") // the other process of that node
		for _, o := range []string{"b", "c"} {
			cfg.Members = append(cfg.Members, mesh.Member{Name: o, Addr: tr.addr["a"][o]})
		}
		d, err := mesh.Dialer(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() })
		front := tr.node["a"]
		tr.node["a"] = d
		for _, tt := range []struct {
			cut bool
			by  string
		}{{true, "127.0.0.23"}, {false, "127.0.0.22"}} {
			tr.ba.Store(tt.cut)
			for (len(front.Ways()) > 0) != tt.cut {
				select {
				case <-front.Turned():
				case <-context5(t).Done():
					t.Fatalf("cut %v: the front goes by %v", tt.cut, front.Ways())
				}
			}
			d.Steer(front.Ways())
			c, err := tr.ask(context5(t), "a", "b")
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if got, _, _ := net.SplitHostPort(c.RemoteAddr().String()); got != tt.by || d.IsCut("b") != tt.cut {
				t.Errorf("cut %v: it goes by %s, want by %s", tt.cut, got, tt.by)
			}
		}
	})
}

// TestADialUnderWayTakesTheOtherWay: one that began before the way was found to
// be cut need not fail first.
func TestADialUnderWayTakesTheOtherWay(t *testing.T) {
	simulate(t, func(t *testing.T) {
		tr := newTriangle(t)
		c, err := tr.ask(context5(t), "a", "b")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		tr.ab.Store(true)
		c, err = tr.ask(context5(t), "a", "b")
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
	})
}

// TestAMendedWayIsTakenAgain: by new connections; those that are open stay.
func TestAMendedWayIsTakenAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		tr := newTriangle(t)
		tr.ab.Store(true)
		round, err := tr.ask(context5(t), "a", "b")
		if err != nil {
			t.Fatal(err)
		}
		defer round.Close()
		tr.ab.Store(false)
		eventually.Holds(t, 5*time.Second, "the direct link is back", func() error {
			c, err := tr.ask(context5(t), "a", "b")
			if err != nil {
				t.Fatal(err)
			}
			_ = c.Close()
			if got := c.RemoteAddr().String(); got != tr.addr["a"]["b"] {
				return fmt.Errorf("it goes by %s", got)
			}
			return nil
		})
		_ = round.SetDeadline(time.Now().Add(5 * time.Second))
		if _, err := io.WriteString(round, "x"); err != nil {
			t.Errorf("what goes round ends at once: %v", err)
		}
	})
}

// TestARelayLeadsToMembersOnly: and not to itself.
func TestARelayLeadsToMembersOnly(t *testing.T) {
	for _, tt := range []struct{ name, say string }{
		{"nobody's name", "\x04evil"},
		{"its own", "\x01c"},
		{"an address", "\x0e127.0.0.1:5060"},
		{"no name", "\x00"},
		{"half a name", "\xffa"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				tr := newTriangle(t)
				c, err := tr.node["a"].Dial(context5(t), tr.addr["a"]["c"], "c", "bw-relay/1")
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				if _, err := io.WriteString(c, tt.say); err != nil {
					t.Fatal(err)
				}
				_ = c.SetDeadline(time.Now().Add(5 * time.Second))
				if n, err := c.Read(make([]byte, 1)); err == nil || isTimeout(err) {
					t.Errorf("read %d bytes, %v, want the end", n, err)
				}
			})
		})
	}
}

// Heartbeats that go round must not make a cut way look mended, at either end.
func TestOnlyADirectConnectionTakesThePlaceOfPings(t *testing.T) {
	simulate(t, func(t *testing.T) {
		tr := newTriangle(t)
		tr.ab.Store(true)
		for to, direct := range map[string]bool{"b": false, "c": true} {
			l := tr.node[to].Handle("bw-raft/1")
			dialed, err := tr.node["a"].Dial(context5(t), tr.addr["a"][to], to, "bw-raft/1")
			if err != nil {
				t.Fatal(err)
			}
			accepted, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			for node, c := range map[string]net.Conn{"a": dialed, to: accepted} {
				if counts := tr.node[node].Lockstep(c) != c; counts != direct {
					t.Errorf("from a to %s, at %s: it counts: %v", to, node, counts)
				}
			}
		}
	})
}
