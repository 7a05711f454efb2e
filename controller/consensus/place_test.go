package consensus

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
)

func impiOf(user int) string { return fmt.Sprintf("u%d@d", user) }
func aorOf(user int) string  { return "sip:" + impiOf(user) }

// threeSites makes n1 to n3, each with a P- and an S-CSCF, and 900 subscribers. The S-CSCFs
// come in reverse order, so ties by the lowest group id would put a user on two nodes.
func threeSites() (cmds []state.Command) {
	for i := 1; i <= 3; i++ {
		node := fmt.Sprint("n", i)
		cmds = append(cmds, state.Command{PutNode: &state.Node{
			Name: node, ClusterAddr: fmt.Sprintf("10.0.0.%d:7400", i), Service: netip.AddrFrom4([4]byte{10, 0, 1, byte(i)}), P: 5060, I: 4060, S: 6060,
		}}, state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("p", i), Kind: state.PCSCF, Node: node}})
	}
	for i := 3; i >= 1; i-- {
		cmds = append(cmds, state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("s", i), Kind: state.SCSCF, Node: fmt.Sprint("n", i)}})
	}
	var put state.PutSubscribers
	for i := range 900 {
		put.Subscribers = append(put.Subscribers, state.Subscriber{
			IMPI: impiOf(i), Realm: "d", HA1: state.HA1{"MD5": strings.Repeat("a", 32)},
			Identities: []state.Identity{{URI: aorOf(i)}, {URI: fmt.Sprint("tel:+49", i)}},
		})
	}
	return append(cmds, state.Command{PutSubscribers: &put})
}

// placer returns a function that places an identity, and gives the nodes of its P- and S-CSCF.
func placer(t *testing.T, more ...state.Command) func(aor, arrival string) (p, s string) {
	st, results := state.New().Apply(1, append(threeSites(), more...))
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	r := newReservations()
	return func(aor, arrival string) (string, string) {
		placed, err := r.place(time.Unix(1000, 0), st, aor, arrival)
		if err != nil {
			t.Fatal(err)
		}
		return st.ActiveNode(placed.PCSCF), st.ActiveNode(placed.SCSCF)
	}
}

var byArrival = state.Command{Set: &state.Set{Name: state.PlacementSetting, Value: state.PlaceByArrival}}

func TestTiesOfMinUserGoToOneNodeAndToThatOfTheArrival(t *testing.T) {
	place, random := placer(t), rand.New(rand.NewPCG(1, 2))
	users := map[string]int{"n1": 0, "n2": 0, "n3": 0}
	for i := range 900 {
		arrival, fewest := fmt.Sprint("n", 1+random.IntN(3)), slices.Min(slices.Collect(maps.Values(users)))
		p, s := place(aorOf(i), arrival)
		if p != s || users[p] != fewest || users[arrival] == fewest && p != arrival {
			t.Fatalf("with %v users, one who arrives at %s gets %s and %s", users, arrival, p, s)
		}
		users[p]++
	}
}

func TestPlacement(t *testing.T) {
	const p2, p3, s3, s2, s1 = 2, 3, 4, 5, 6
	assign := func(k state.Kind, user string, g state.GroupID) state.Command {
		return state.Command{Assign: &state.Assign{Kind: k, User: user, Hint: g}}
	}
	for name, tt := range map[string]struct {
		before []state.Command
		p, s   string // of user 0, who arrives at n1
	}{
		"a shared node counts before the arrival": {[]state.Command{assign(state.SCSCF, "a", s1), assign(state.SCSCF, "b", s2)}, "n3", "n3"},
		"min-user counts before a shared node":    {[]state.Command{assign(state.SCSCF, "a", s1), assign(state.PCSCF, "sip:a@d", p2), assign(state.PCSCF, "sip:b@d", p3)}, "n1", "n3"},
		"the P-CSCF joins an assigned S-CSCF":     {[]state.Command{assign(state.SCSCF, impiOf(0), s3)}, "n3", ""},
		"a drained worker gets nobody by arrival": {[]state.Command{byArrival, {SetMode: &state.SetMode{Worker: "p1", Mode: state.Drained}}}, "n3", "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			if p, s := placer(t, tt.before...)(aorOf(0), "n1"); p != tt.p || s != tt.s {
				t.Errorf("got %q and %q, want %q and %q", p, s, tt.p, tt.s)
			}
		})
	}
}

func TestPlacementByArrivalIsBounded(t *testing.T) {
	place, users := placer(t, byArrival), map[string]int{}
	for i := range 900 {
		p, s := place(aorOf(i), "n2")
		fewest := min(users["n1"], users["n3"])
		if room := users["n2"] <= fewest+fewest/10+state.ArrivalSlack; p != s || room != (p == "n2") {
			t.Fatalf("with %v users, one who arrives at n2 gets %s and %s", users, p, s)
		}
		users[p]++
	}
}

func TestTwoIdentitiesOfASubscriberAtTwoNodesGetOneSCSCF(t *testing.T) {
	for _, place := range []func(string, string) (string, string){placer(t), placer(t, byArrival)} {
		_, first := place(aorOf(7), "n1")
		if _, second := place("tel:+497", "n2"); first != "n1" || second != first {
			t.Errorf("the S-CSCFs are on %q and %q", first, second)
		}
	}
}

func TestAFollowerCommitsABatchOnceAndPlacesAtItsNode(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		f, cmds := c.followers()[1], threeSites()
		propose := func() ([]state.Result, error) {
			batch, err := state.EncodeBatch(cmds)
			if err != nil {
				t.Fatal(err)
			}
			return f.ProposeBatch(c.ctx(), batch)
		}
		if _, err := propose(); err == nil {
			t.Error("commands without request ids are proposed, and a repetition would apply them twice")
		}
		for i := range cmds {
			cmds[i].RequestID = fmt.Sprint("r", i)
		}
		first, err := propose()
		if err != nil || first[0].Index != first[len(cmds)-1].Index {
			t.Fatalf("the batch is not one entry: %v, %v", first, err)
		}
		if again, err := propose(); err != nil || !slices.Equal(first, again) {
			t.Errorf("the repetition gives %v, %v, want %v", again, err, first)
		}
		placed := f.Place(c.ctx(), []string{aorOf(0)})[0]
		if s := f.State(); s.ActiveNode(placed.PCSCF) != f.cfg.Node || s.ActiveNode(placed.SCSCF) != f.cfg.Node {
			t.Errorf("a user at %s gets %+v", f.cfg.Node, placed)
		}
		more := f.Place(c.ctx(), []string{"", aorOf(1), aorOf(0), aorOf(2)})
		if more[0].PCSCF != 0 || more[2] != placed || more[1].PCSCF+more[2].PCSCF+more[3].PCSCF != 1+2+3 {
			t.Errorf("a batch after %+v gets %+v", placed, more)
		}
	})
}

func TestBatchesOfAllNodesStayWhereTheyArriveAsFarAsMinUserAllows(t *testing.T) {
	st, _ := state.New().Apply(1, threeSites())
	batches := []*placeBatch{{node: "n3"}, {node: "n1"}, {node: "n2"}}
	for i, size := range []int{12, 10, 8} {
		for j := range size {
			batches[i].aors = append(batches[i].aors, aorOf(100*i+j))
		}
	}
	newReservations().placeAll(time.Unix(1000, 0), st, batches)
	users, away := map[string]int{}, 0
	for _, b := range batches {
		for _, p := range b.placed {
			if users[st.ActiveNode(p.PCSCF)]++; st.ActiveNode(p.PCSCF) != b.node {
				away++
			}
		}
	}
	if !maps.Equal(users, map[string]int{"n1": 10, "n2": 10, "n3": 10}) || away != 2 {
		t.Errorf("the nodes have %v users, %d of them away from their arrival; want 10 each and 2", users, away)
	}
}
