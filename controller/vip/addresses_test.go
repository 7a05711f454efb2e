package vip

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/front"
	"bellwether/controller/hub"
	"bellwether/controller/state"
	"bellwether/ha/lease"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// What a phone's connection goes through when the front's lease ends: it lasts
// until another node has the address for certain, or for so long that it must be so.
func TestConnectionsOutliveALeaseThatIsRenewedLate(t *testing.T) {
	const ms = time.Millisecond
	for i, tt := range []struct {
		name  string
		late  time.Duration // how long the lease has been over
		moved bool          // another node has the address by then
		back  bool          // it is renewed then
		lasts bool
	}{
		{name: "the front was busy for a moment", late: 300 * ms, back: true, lasts: true},
		{name: "the front was busy for long", late: 2 * time.Second, back: true, lasts: true},
		{name: "no leader for a while", late: 2 * time.Second, lasts: true},
		{name: "the address went to another node", late: 100 * ms, moved: true},
		{name: "the address went to another node, and the lease came back", late: 100 * ms, moved: true, back: true},
		{name: "the front is cut off", late: failover.FrontAlone},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			ip := netip.AddrFrom4([4]byte{127, 76, byte(os.Getpid()), byte(i + 1)}) // of this case alone
			st, results := state.New().Apply(1, []state.Command{
				{Init: &state.Init{ClusterID: "c1", Name: "test", Secret: make([]byte, 32)}},
				{PutNode: &state.Node{Name: "n1", Service: ip, Controller: true}},
				{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2"), Controller: true}},
			})
			for _, r := range results {
				if err := r.Check(); err != nil {
					t.Fatal(err)
				}
			}
			f, err := front.New(front.Config{Node: "n1"}, nobody{})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			a := onNode(ip, f)
			ends := time.Hour
			a.cfg.State, a.cfg.LeaseEnds = func() *state.State { return st }, func() time.Duration { return ends }
			a.settle(ends - 1)
			c, err := net.Dial("tcp", netip.AddrPortFrom(ip, 5060).String())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			eventually.True(t, soak.HangTimeout, "the connection is there", func() bool { return f.Stats().Connections == 1 }, func() any { return f.Stats() })
			now := ends
			for ; now < ends+tt.late; now += settleEvery {
				a.settle(now)
			}
			if tt.moved {
				st, results = st.Apply(2, []state.Command{{MoveAddress: &state.MoveAddress{Node: "n1", From: "n1", To: "n2"}}})
				if err := results[0].Check(); err != nil {
					t.Fatal(err)
				}
			}
			if tt.back {
				ends = now + lease.Length
			}
			a.settle(now)
			if tt.lasts {
				if f.Stats().Connections != 1 || len(f.Stats().Ended) > 0 && f.Stats().Ended["address-gone"] > 0 {
					t.Errorf("the connection has ended: %v", f.Stats().Ended)
				}
			} else {
				eventually.True(t, soak.HangTimeout, "the connection ends", func() bool { return f.Stats().Connections == 0 }, func() any { return f.Stats() })
			}
		})
	}
}

// A node that gets its own address long after its start waits for the previous holder,
// on the same machine, to close the ports. Ports that stay in use end the process.
func TestAnOwnAddressThatIsStillInUse(t *testing.T) {
	for i, tt := range []struct {
		name  string
		inUse time.Duration
		fails bool
	}{
		{"the previous holder closes its ports", inUseFor - time.Second, false},
		{"another program has the ports", inUseFor + time.Second, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ip := netip.AddrFrom4([4]byte{127, 76, byte(os.Getpid()), byte(i + 101)})
			st, _ := state.New().Apply(1, []state.Command{{PutNode: &state.Node{Name: "n1", Service: ip, Controller: true}}})
			holder, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 5060)))
			if err != nil {
				t.Fatal(err)
			}
			defer holder.Close()
			f, err := front.New(front.Config{Node: "n1"}, nobody{})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			a, given := onNode(ip, f), lease.Now()+time.Hour
			a.cfg.State, a.cfg.LeaseEnds = func() *state.State { return st }, func() time.Duration { return given + time.Hour }
			var failure error
			a.failed = func(err error) { failure = err }
			for now := given; now < given+tt.inUse; now += settleEvery {
				a.settle(now)
			}
			if (failure != nil) != tt.fails {
				t.Fatalf("the process ends with %v, want an end: %v", failure, tt.fails)
			}
			holder.Close()
			a.settle(given + tt.inUse)
			if why := a.Trouble(); why != "" {
				t.Errorf("the free ports are not served: %s", why)
			}
		})
	}
}

// willing is a machine that keeps any address.
type willing struct{}

func (willing) Find(netip.Addr, string) (Place, error)    { return Place{Interface: 1}, nil }
func (willing) Drop(netip.Addr, int) error                { return nil }
func (willing) Announce(netip.Addr, int) error            { return nil }
func (willing) Keep(netip.Addr, int, time.Duration) error { return nil }

// A process that stood still does not take an address back that the kernel has
// taken from it, and another node may have.
func TestANodeThatStoodStillKeepsNoAddress(t *testing.T) {
	for _, tt := range []struct {
		name   string
		still  time.Duration // since the address was kept last
		stands bool
	}{
		{"a moment late", keepEvery, true},
		{"as long as a lease", lease.Length, false},
		{"longer than the kernel keeps it", 5 * time.Second, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ip := netip.MustParseAddr("192.0.2.77")
			st, _ := state.New().Apply(1, []state.Command{{PutNode: &state.Node{Name: "n1", Service: ip, Controller: true}}})
			f, err := front.New(front.Config{Node: "n1"}, nobody{})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			a := onNode(ip, f)
			kept := time.Hour
			a.cfg.State, a.cfg.LeaseEnds = func() *state.State { return st }, func() time.Duration { return kept }
			a.served.Store(true)
			a.lost, a.entries = 0, a.cfg.Own
			a.added[ip] = &addition{index: 1 << 30, kept: kept, told: kept, announced: len(announceAt)}
			a.settle(kept + tt.still)
			if _, stands := a.added[ip]; stands != tt.stands {
				t.Errorf("it keeps the address: %v, want %v", stands, tt.stands)
			}
		})
	}
}

// Neighbours are told of an address for as long as it is here: a node that stood
// still may have told them otherwise at any time.
func TestNeighboursAreToldAgainAndAgain(t *testing.T) {
	at := &addition{since: time.Hour}
	var got []time.Duration
	for now := time.Hour; now < time.Hour+5*time.Second; now += settleEvery {
		if at.tell(now) {
			got = append(got, now-time.Hour)
		}
	}
	want := append(slices.Clone(announceAt), 3*time.Second, 4*time.Second)
	if !slices.Equal(got, want) {
		t.Errorf("told after %v, want %v", got, want)
	}
}

// A node that is given an address serves it at once, and is not woken by every
// registration.
func TestANodeLearnsAtOnceOfAnAddressThatItIsGiven(t *testing.T) {
	st, _ := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "c1", Name: "test", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1"), Controller: true}},
		{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2"), Controller: true}},
	})
	a := onNode(netip.MustParseAddr("192.0.2.1"), nil)
	first, changes := st, make(chan *state.State)
	a.cfg.State = func() *state.State { return first }
	a.cfg.Wait = func(ctx context.Context, ok func(*state.State) bool) (*state.State, error) {
		for st := range changes {
			if ok(st) {
				return st, nil
			}
		}
		return nil, context.Canceled
	}
	moved, done := make(chan struct{}, 1), make(chan struct{})
	a.changed = moved
	go func() {
		defer close(done)
		a.watch(t.Context())
	}()
	for i, tt := range []struct {
		name string
		c    state.Command
		want int
	}{
		{"a setting", state.Command{Set: &state.Set{Name: "a", Value: "1"}}, 0},
		{"the address of another node", state.Command{MoveAddress: &state.MoveAddress{Node: "n2", From: "n2", To: "n1"}}, 1},
		{"another setting", state.Command{Set: &state.Set{Name: "a", Value: "2"}}, 0},
		{"it goes back", state.Command{MoveAddress: &state.MoveAddress{Node: "n2", From: "n1", To: "n2"}}, 1},
	} {
		next, results := st.Apply(uint64(i+2), []state.Command{tt.c})
		if err := results[0].Check(); err != nil {
			t.Fatal(err)
		}
		st = next
		changes <- st
		changes <- st // the change before was looked at
		if len(moved) != tt.want {
			t.Errorf("%s: woken %d times, want %d", tt.name, len(moved), tt.want)
		}
		if len(moved) > 0 {
			<-moved
		}
	}
	close(changes)
	<-done
}

// nobody is a cluster without anybody.
type nobody struct{}

func (nobody) State() *state.State { return state.New() }
func (nobody) Place(_ context.Context, aors []string) []state.Placement {
	return make([]state.Placement, len(aors))
}

// onNode returns the Addresses of node n1, whose service address is ip.
func onNode(ip netip.Addr, f *front.Front) *Addresses {
	return New(Config{
		Node: "n1", Own: []front.Entry{{Kind: 'p', Addr: netip.AddrPortFrom(ip, 5060)}},
		Host: willing{}, Front: f, Hub: hub.New(hub.Config{}), Log: slog.New(slog.DiscardHandler),
	})
}
