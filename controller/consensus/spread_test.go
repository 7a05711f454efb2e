package consensus

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/controller/state"
)

const spreadUsers = 900

// growing is a cluster state with a leader's reservations, and users who register at n1.
type growing struct {
	t     *testing.T
	s     *state.State
	r     *reservations
	now   time.Time
	nodes int
}

func newGrowing(t *testing.T, first ...state.Command) *growing {
	g := &growing{t: t, s: state.New(), r: newReservations(), now: time.Unix(1000, 0)}
	sites := threeSites()
	g.apply(append(first, sites[len(sites)-1])...)
	g.growTo(1)
	g.registerAll()
	return g
}

var upgraded = state.Command{RaiseSchema: &state.RaiseSchema{To: state.SpreadVersion}}

func spreadRate(rate string) state.Command {
	return state.Command{Set: &state.Set{Name: state.SpreadSetting, Value: rate}}
}

func (g *growing) apply(cmds ...state.Command) {
	g.t.Helper()
	var results []state.Result
	g.s, results = g.s.Apply(g.s.Index()+1, cmds)
	for _, r := range results {
		if r.Err != nil {
			g.t.Fatal(r.Err)
		}
	}
}

func (g *growing) growTo(nodes int) {
	for g.nodes < nodes {
		g.nodes++
		node := fmt.Sprint("n", g.nodes)
		g.apply(state.Command{PutNode: &state.Node{Name: node, Service: netip.MustParseAddr("127.0.0.1"), P: 5060, S: 6060, Controller: true}},
			state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("p", g.nodes), Kind: state.PCSCF, Node: node}},
			state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("s", g.nodes), Kind: state.SCSCF, Node: node}})
	}
}

// registerAll has all users register in one second, a minute later, and returns how many moved.
func (g *growing) registerAll() (moved int) {
	g.t.Helper()
	g.now = g.now.Add(time.Minute)
	var cmds []state.Command
	for i := range spreadUsers {
		placed, err := g.r.place(g.now, g.s, aorOf(i), "n1")
		scscf, _ := g.r.take(g.now, g.s, state.SCSCF, impiOf(i), "n1")
		if err != nil || g.s.ActiveNode(placed.PCSCF) != g.s.ActiveNode(scscf) {
			g.t.Fatalf("user %d gets the groups %d and %d, want those of one node: %v", i, placed.PCSCF, scscf, err)
		}
		if was, _ := g.s.Assignment(state.PCSCF, aorOf(i)); was != placed.PCSCF {
			moved++
			cmds = append(cmds, state.Command{Assign: &state.Assign{Kind: state.PCSCF, User: aorOf(i), Hint: placed.PCSCF}},
				state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: impiOf(i), Hint: scscf}})
		}
	}
	g.apply(cmds...)
	for _, c := range cmds {
		g.r.drop(c.Assign.Kind, c.Assign.User)
	}
	return moved
}

func (g *growing) wantMoved(want int) {
	g.t.Helper()
	if got := g.registerAll(); got != want {
		g.t.Fatalf("%d users moved, want %d", got, want)
	}
}

func (g *growing) wantUsers(want ...int) {
	g.t.Helper()
	got := map[state.Kind][]int{}
	for group := range g.s.Groups() {
		got[group.Kind] = append(got[group.Kind], group.Users)
	}
	if !slices.Equal(got[state.PCSCF], want) || !slices.Equal(got[state.SCSCF], want) {
		g.t.Fatalf("the groups have %v users, want %v", got, want)
	}
}

func TestUsersSpreadEvenlyAtTheRate(t *testing.T) {
	g := newGrowing(t, upgraded, spreadRate("150"))
	for _, nodes := range []int{3, 5, 9} {
		left := (nodes - g.nodes) * spreadUsers / nodes
		for g.growTo(nodes); left > 0; left -= 150 {
			if got := g.s.Spread(state.PCSCF).Remaining(); got != left {
				t.Fatalf("%d users remain, want %d", got, left)
			}
			g.wantMoved(min(left, 150))
			g.r = newReservations() // another leader
		}
		g.wantUsers(slices.Repeat([]int{spreadUsers / nodes}, nodes)...)
		g.wantMoved(0)
	}
}

func TestANodeJoinsASpreadThatIsUnderWay(t *testing.T) {
	g := newGrowing(t, upgraded, spreadRate("400"))
	g.growTo(2)
	g.wantMoved(400)
	g.growTo(3)
	g.wantMoved(300)
	g.wantUsers(300, 300, 300)
}

func TestASpreadEndsForGood(t *testing.T) {
	g := newGrowing(t, upgraded, spreadRate("1000"))
	g.growTo(2)
	g.wantMoved(450)
	for i := range 50 {
		g.apply(state.Command{Assign: &state.Assign{Kind: state.PCSCF, User: aorOf(spreadUsers + i), Hint: 1}})
	}
	g.wantMoved(0)
}

func TestASpreadLeavesWhatPlacementByArrivalAllows(t *testing.T) {
	g := newGrowing(t, upgraded, byArrival, spreadRate("1000"))
	g.growTo(3)
	g.registerAll()
	g.wantUsers(384, 258, 258)
	g.wantMoved(0)
}

func TestNoSpreadStartsDuringAnUpgrade(t *testing.T) {
	g := newGrowing(t)
	g.growTo(3)
	g.wantMoved(0)
}

func TestASpreadPauses(t *testing.T) {
	mode := func(m state.Mode) state.Command { return state.Command{SetMode: &state.SetMode{Worker: "s2", Mode: m}} }
	partner := func(id string) state.Command {
		return state.Command{SetPartner: &state.SetPartner{Worker: "s2", Partner: id}}
	}
	for why, cmds := range map[string][2]state.Command{
		"ha.spread_per_second is 0":               {spreadRate("0"), spreadRate("")},
		"worker s2 is being drained":              {mode(state.Drained), mode("")},
		"the standby of worker s2 is not in sync": {partner("s1"), partner("")},
		"the service address of node n2 is failed over": {
			{MoveAddress: &state.MoveAddress{Node: "n2", From: "n2", To: "n1"}}, {MoveAddress: &state.MoveAddress{Node: "n2", From: "n1", To: "n2"}},
		},
	} {
		t.Run(why, func(t *testing.T) {
			g := newGrowing(t, upgraded)
			g.growTo(3)
			g.wantMoved(state.DefaultSpread)
			g.apply(cmds[0])
			if _, stays := g.s.Settled(state.PCSCF, aorOf(spreadUsers-1)); !stays || g.s.SpreadPause() != why {
				t.Errorf("a user stays: %v, because %q", stays, g.s.SpreadPause())
			}
			g.apply(cmds[1])
			g.wantMoved(state.DefaultSpread)
		})
	}
}

func TestAUserStaysWithoutALeader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader, sites := c.leader(), threeSites()
		cmds := []state.Command{upgraded, sites[0], sites[1]}
		for i := range 4 {
			cmds = append(cmds, state.Command{Assign: &state.Assign{Kind: state.PCSCF, User: aorOf(i)}})
		}
		last := c.running[c.members[0].Name]
		if last == leader {
			last = c.running[c.members[1].Name]
		}
		for _, cmd := range append(cmds, sites[2], sites[3]) {
			c.propose(last, cmd)
		}
		from, _ := last.State().Assignment(state.PCSCF, aorOf(0))
		if !last.State().Spreading(state.PCSCF, from) {
			t.Fatal("the new worker started no spread")
		}
		for _, m := range c.members {
			if c.running[m.Name] != last {
				c.kill(m.Name)
			}
		}
		for i, placed := range last.Place(c.ctx(), []string{aorOf(0), aorOf(1)}) {
			if placed.PCSCF != from {
				t.Errorf("user %d gets group %d, want %d", i, placed.PCSCF, from)
			}
		}
	})
}
