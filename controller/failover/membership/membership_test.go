package membership

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

func node(i int) state.Member {
	return state.Member{Name: fmt.Sprint("n", i), Addr: fmt.Sprintf("192.0.2.%d:7400", i)}
}

func founded(n int) state.Membership {
	var all []state.Member
	for i := range n {
		all = append(all, node(i+1))
	}
	m := Initial(all)
	m.Voters = votersFor(n)
	return m
}

func apply(t *testing.T, m state.Membership, changes ...Change) state.Membership {
	t.Helper()
	for _, change := range changes {
		var err error
		if m, err = change.Apply(m); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func TestTheNumberOfVotersFollowsTheControllers(t *testing.T) {
	m := founded(1)
	var got []int
	for i := 2; i <= 7; i++ {
		m = apply(t, m, Add(node(i)), Add(node(i)), Activate(node(i).Name))
		got = append(got, m.Voters)
	}
	for i := 1; i < 7; i++ {
		m = apply(t, m, Leave(node(i).Name), Delete(node(i).Name, time.Now()))
		got = append(got, m.Voters)
	}
	for i := 1; i <= 2; i++ {
		worker := node(i)
		worker.Worker = true
		m = apply(t, m, Add(worker), Activate(worker.Name))
		got = append(got, m.Voters)
	}
	if want := []int{1, 3, 3, 5, 5, 5, 5, 5, 3, 3, 3, 1, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("voters %v, want %v", got, want)
	}
}

func TestARefusalNamesItsCause(t *testing.T) {
	three := founded(3)
	for _, tt := range []struct {
		from   state.Membership
		change Change
		want   string
	}{
		{three, Add(state.Member{Name: "n2", Addr: node(4).Addr}), "already has a node n2"},
		{three, Add(state.Member{Name: "n4", Addr: "[::ffff:192.0.2.2]:7400"}), "n2 and n4 cannot both have"},
		{three, Add(state.Member{Name: "n4", Addr: "n4:7400"}), "not an IP address"},
		{three, SetAddress("n3", node(1).Addr), "n1 and n3 cannot both have"},
		{three, Leave("n4"), "n4 is not a member"},
		{founded(1), Leave("n1"), "the only node"},
		{founded(state.MaxMembers), Add(node(33)), "1 to 32 nodes"},
		{apply(t, three, Add(node(4))), Add(node(5)), "n4 is still joining"},
		{apply(t, three, Add(node(4))), Leave("n1"), "n4 is still joining"},
		{apply(t, three, Leave("n3")), Replace("n2", time.Now()), "n3 is still leaving"},
	} {
		before := fmt.Sprint(tt.from)
		if _, err := tt.change.Apply(tt.from); err == nil || !strings.Contains(err.Error(), tt.want) || fmt.Sprint(tt.from) != before {
			t.Errorf("got %v and %v, want %q and no change", err, tt.from, tt.want)
		}
	}
}

func TestTheOldestRevocationMakesRoom(t *testing.T) {
	m := founded(1)
	for i := range state.MaxRevoked + 1 {
		name := fmt.Sprint("gone", i)
		m = apply(t, m, Add(state.Member{Name: name, Addr: node(2).Addr}), Delete(name, time.Unix(int64(i+1), 0)))
	}
	batch, err := state.EncodeBatch([]state.Command{{PutMembership: &m}})
	if err == nil {
		_, err = state.DecodeBatch(batch)
	}
	if err != nil || m.Revoked["gone0"] != 0 || len(m.Revoked) != state.MaxRevoked {
		t.Errorf("%v, revoked: %v", err, m.Revoked)
	}
}

// view has a server n1, n2, ... for each list of words. n1 leads.
func view(voters int, servers ...string) View {
	v := View{Leader: "n1", Voters: voters, Revision: 1}
	for i, words := range servers {
		is := func(word string) bool { return strings.Contains(words, word) }
		s := Server{Member: node(i + 1), Listed: true, Voter: is("voter"), Registered: !is("empty"), CaughtUp: !is("behind")}
		s.Worker, s.Draining = is("worker"), is("draining")
		for _, status := range []state.MemberStatus{state.MemberJoining, state.MemberLeaving} {
			if is(string(status)) {
				s.Status = status
			}
		}
		switch {
		case is("down"):
			s.Silent = time.Second
		case is("lost"):
			s.Silent = LostAfter
		case is("late"):
			v.Age = JoinTimeout
		}
		v.Servers = append(v.Servers, s)
	}
	return v
}

// settle takes steps until none is left, and checks the quorum after each.
func settle(t *testing.T, v View) (steps []string) {
	t.Helper()
	for step := v.Next(); step.Action != ""; step = v.Next() {
		s := &v.Servers[slices.IndexFunc(v.Servers, func(s Server) bool { return s.Name == step.Node })]
		switch step.Action {
		case FinishJoin:
			s.Status = state.MemberActive
		case AbortJoin:
			s.Status = state.MemberLeaving
		case Promote, Demote:
			s.Voter = step.Action == Promote
		case Transfer:
			v.Leader = s.Name
		case RemoveServer:
			s.Voter, s.Listed = false, false
		case FinishLeave:
			v.Servers = without(v.Servers, s.Name)
		}
		steps = append(steps, step.Node+" "+strings.TrimPrefix(string(step.Action), "node "))
		voters := filter(v.Servers, func(s Server) bool { return s.Voter })
		if !quorate(voters) || len(without(voters, v.Leader)) == len(voters) || len(steps) > 20 {
			t.Fatalf("after %v: %+v", steps, v)
		}
	}
	return steps
}

func TestTheLeadersSteps(t *testing.T) {
	for _, tt := range []struct {
		name string
		view View
		want string
	}{
		{"a newcomer that is behind waits", view(1, "voter", "joining behind"), ""},
		{"a newcomer that never catches up is removed", view(1, "voter", "joining behind late empty"), "n2 join cancelled, n2 left Raft, n2 removed"},
		{"the second voter waits for the third", view(3, "voter", "", "down"), ""},
		{"one voter becomes three", view(3, "voter", "", "joining"), "n3 joined, n2 promoted, n3 promoted"},
		{"a voter that restarts keeps its vote", view(3, "voter", "voter", "voter down", ""), ""},
		{"a lost voter without a successor keeps its vote", view(3, "voter", "voter", "voter lost"), ""},
		{"a controller is promoted before a worker", view(3, "voter", "voter lost", "voter", "worker", ""), "n5 promoted, n2 demoted"},
		{"a node that is being removed is promoted last", view(3, "voter", "voter lost", "voter", "draining", "worker"), "n5 promoted, n2 demoted"},
		{"two lost voters are replaced in turn", view(5, "voter", "voter", "voter", "voter lost", "voter lost", "worker", "worker"), "n6 promoted, n5 demoted, n7 promoted, n4 demoted"},
		{"a node with workers stays", view(3, "voter", "voter", "voter leaving", ""), ""},
		{"a removal that would lose the quorum waits", view(3, "voter", "voter down", "voter leaving empty"), ""},
		{"the only voter hands over", view(1, "voter leaving empty", "worker"), "n2 promoted, n2 leadership transfer, n1 left Raft, n1 removed"},
	} {
		if got := strings.Join(settle(t, tt.view), ", "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestStepsEndAndKeepTheQuorumFromAnyView(t *testing.T) {
	random := rand.New(rand.NewPCG(24, 0))
	draw := func(words ...string) string { return words[random.IntN(len(words))] + " " }
	for range 20_000 {
		servers := []string{"voter "}
		for range random.IntN(8) {
			servers = append(servers, draw("voter", "")+draw("", "worker")+draw("", "", "", "down", "lost", "behind"))
		}
		servers[random.IntN(len(servers))] += draw("", "leaving", "leaving empty")
		if v := view(1+2*random.IntN(3), servers...); quorate(filter(v.Servers, func(s Server) bool { return s.Voter })) {
			settle(t, v)
		}
	}
}

func TestEachFollowsTheMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, events := NewWatcher(founded(2)), make(chan string, 10)
		go w.Each(t.Context(), "n1", func(ctx context.Context, m mesh.Member) {
			events <- "+" + m.Addr
			<-ctx.Done()
			events <- "-" + m.Addr
		})
		for _, change := range []Change{Add(node(3)), SetAddress("n2", node(9).Addr), Delete("n3", time.Now())} {
			synctest.Wait()
			w.Set(apply(t, w.Get(), change))
		}
		for _, want := range []string{"+" + node(2).Addr, "+" + node(3).Addr, "-" + node(2).Addr, "+" + node(9).Addr, "-" + node(3).Addr} {
			if got := <-events; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

func TestANewLeaderDemotesTheLostVoterAndNotOneThatRestarts(t *testing.T) {
	v := view(3, "voter", "voter", "voter", "voter")
	v.Servers[1].Silent, v.Servers[2].Silent = time.Second, time.Second
	if got := v.Next(); got != (Step{}) {
		t.Errorf("before either has responded: got %+v, want no step", got)
	}
	v.Servers[2].Silent = 0
	if got := v.Next(); got.Action != Demote || got.Node != "n2" {
		t.Errorf("after n3 has responded: got %+v, want n2 demoted", got)
	}
}
