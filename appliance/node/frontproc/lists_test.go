package frontproc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// calls are those of two worker processes, which answer as real ones do.
type calls struct {
	mu  sync.Mutex
	all [2][]rpc.Call
}

func (c *calls) answer(i int) func(context.Context, string, []byte) ([]byte, error) {
	return func(_ context.Context, method string, payload []byte) ([]byte, error) {
		var m rpc.CallsMsg
		if method != rpc.Calls || rpc.Decode(payload, &m) != nil {
			return nil, nil
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		reply := m.Pick(c.all[i])
		reply.Served = everyGroup
		return rpc.Encode(reply), nil
	}
}

func (c *calls) end(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.all {
		c.all[i] = slices.DeleteFunc(c.all[i], func(k rpc.Call) bool { return k.CallID == id })
	}
}

// begin has caller number i call somebody: their halves are at one worker process or
// at two, whose clocks differ.
func (c *calls) begin(at time.Time, i int, groups [2]map[state.Kind]uint32) {
	from, to := i%2, i/2%2
	k := rpc.Call{CallID: fmt.Sprintf("c%03d", i), From: fmt.Sprintf("sip:u%03d@ims.test", i), To: fmt.Sprintf("tel:+49%03d", i), State: "confirmed", Started: at}
	if i%3 == 0 {
		k.State = "ringing"
	}
	orig, term := k, k
	orig.Role, orig.Worker, orig.Group, orig.PCSCF = "orig", fmt.Sprintf("s%d", from+1), groups[from][state.SCSCF], groups[from][state.PCSCF]
	term.Role, term.Worker, term.Group, term.PCSCF = "term", fmt.Sprintf("s%d", to+1), groups[to][state.SCSCF], groups[to][state.PCSCF]
	term.To = fmt.Sprintf("sip:v%03d@ims.test", i)
	if from != to {
		term.Started = at.Add(time.Duration(i%5-2) * 700 * time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all[from] = append(c.all[from], orig)
	c.all[to] = append(c.all[to], term)
}

// two are a node with the workers p1, i1 and s1, and another one with p2 and s2.
func two(t testing.TB) (n *node, c *calls, groups [2]map[state.Kind]uint32) {
	n, c = start(t, Options{}), &calls{}
	one, own := n.serving()
	other := n.over(n.remote("n2", 2))
	other.hello("n2")
	groups = [2]map[state.Kind]uint32{own, {}}
	n2 := state.Node{Name: "n2", ClusterAddr: "127.0.0.9:7400", Service: n.host(2), P: 5060, I: 4060, S: 6060}
	other.propose(state.Command{PutNode: &n2})
	var all []uint32
	for _, k := range []state.Kind{state.PCSCF, state.SCSCF} {
		r := other.propose(state.Command{PutWorker: &state.Worker{ID: string(k[0]) + "2", Kind: k, Node: "n2"}})
		groups[1][k] = r.Group
		all = append(all, r.Group)
	}
	other.tell(rpc.Groups, rpc.GroupsMsg{Groups: all})
	n.status("five workers are connected", func(st api.Status) bool { return connected(st) == 5 })
	one.answers(c.answer(0))
	other.answers(c.answer(1))
	return n, c, groups
}

// pages lists all calls, and calls between after each page.
func (n *node) pages(q api.CallQuery, between func([]api.Call)) (out []api.Call) {
	n.t.Helper()
	for range 1000 {
		page, err := n.admin.Calls(n.t.Context(), q)
		if err != nil || len(page.Calls) > max(q.Limit, 1) || page.Silent != 0 {
			n.t.Fatalf("after %q there are %d calls, %d nodes are silent, %v", q.After, len(page.Calls), page.Silent, err)
		}
		out = append(out, page.Calls...)
		if q.After = page.Next; q.After == "" {
			return out
		}
		if between != nil {
			between(page.Calls)
		}
	}
	n.t.Fatalf("it does not end: %+v", q)
	return nil
}

func callIDs(list []api.Call) string {
	var out []string
	for _, c := range list {
		out = append(out, c.CallID[1:])
	}
	return strings.Join(out, " ")
}

func TestCallsArePaged(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, c, groups := two(t)
		const all = 60
		began := time.Now().Add(-time.Hour).Truncate(time.Second)
		for i := range all {
			c.begin(began.Add(time.Duration(i/3)*time.Second), i, groups)
		}
		for _, newest := range []bool{false, true} {
			for _, limit := range []int{1, 7, api.MaxPage} {
				got := n.pages(api.CallQuery{Sort: map[bool]api.Sort{true: "-started"}[newest], Limit: limit}, nil)
				if !slices.IsSortedFunc(got, func(a, b api.Call) int {
					d := cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.CallID, b.CallID))
					if newest {
						return -d
					}
					return d
				}) {
					t.Errorf("newest %t, %d a page: the order is %s", newest, limit, callIDs(got))
				}
				slices.SortFunc(got, func(a, b api.Call) int { return cmp.Compare(a.CallID, b.CallID) })
				if len(got) != all {
					t.Errorf("newest %t, %d a page: there are %s", newest, limit, callIDs(got))
				}
				for _, k := range got {
					if k.SOrig == "" || k.POrig == "" || k.STerm == "" || k.PTerm == "" || !strings.HasPrefix(k.To, "tel:") {
						t.Errorf("newest %t, %d a page: a half is missing in %+v", newest, limit, k)
					}
				}
			}
		}
		for _, tt := range []struct {
			name string
			q    api.CallQuery
			has  func(i int) bool
		}{
			{"a caller", api.CallQuery{Match: "U01"}, func(i int) bool { return i/10 == 1 }},
			{"who is called, by the identity that only the other half knows", api.CallQuery{Match: "v01"}, func(i int) bool { return i/10 == 1 }},
			{"a number as it was dialled", api.CallQuery{Match: "+49017"}, func(i int) bool { return i == 17 }},
			{"a Call-ID", api.CallQuery{Match: "c005"}, func(i int) bool { return i == 5 }},
			{"a state", api.CallQuery{State: "ringing"}, func(i int) bool { return i%3 == 0 }},
			{"a worker", api.CallQuery{Worker: "p2"}, func(i int) bool { return i%2 == 1 || i/2%2 == 1 }},
			{"a worker that keeps no calls", api.CallQuery{Worker: "i1"}, func(int) bool { return false }},
			{"nothing matches", api.CallQuery{Match: "nobody"}, func(int) bool { return false }},
		} {
			var want []string
			for i := range all {
				if tt.has(i) {
					want = append(want, fmt.Sprintf("%03d", i))
				}
			}
			tt.q.Limit = 4
			got := n.pages(tt.q, nil)
			slices.SortFunc(got, func(a, b api.Call) int { return cmp.Compare(a.CallID, b.CallID) })
			if callIDs(got) != strings.Join(want, " ") {
				t.Errorf("%s: %s, want %v", tt.name, callIDs(got), want)
			}
		}
		if page, err := n.admin.Calls(t.Context(), api.CallQuery{State: "ringing", Limit: 3}); err != nil || page.Total != all/3 {
			t.Errorf("%d calls ring in all, %v", page.Total, err)
		}
		for _, after := range []string{"x", "5", "5 ", " c", "1e3 c", "c001"} {
			_, err := n.admin.Calls(t.Context(), api.CallQuery{After: after})
			refusedWith(t, err, api.Invalid, "not a page cursor")
		}
		_, err := n.admin.Calls(t.Context(), api.CallQuery{Worker: "s9"})
		refusedWith(t, err, api.NotFound, "worker list")

		// Others end and begin all the time.
		times := map[string]int{}
		next := all
		for _, k := range n.pages(api.CallQuery{Limit: 5}, func(page []api.Call) {
			for _, k := range page {
				if k.CallID[len(k.CallID)-1]%2 == 0 {
					c.end(k.CallID)
				}
			}
			if next < all+20 {
				c.begin(began.Add(time.Duration(next%20)*time.Second), next, groups)
				next++
			}
		}) {
			times[k.CallID]++
		}
		for i := 1; i < all; i += 2 {
			if id := fmt.Sprintf("c%03d", i); times[id] != 1 {
				t.Errorf("call %s, which stays, is listed %d times", id, times[id])
			}
		}
	})
}

func TestUsersAndSubscribersAreFound(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, _, groups := two(t)
		ctx := t.Context()
		w := n.local()
		w.hello("n1")
		n.add(subscriber("alice", "tel:+4930111"), subscriber("bob"), subscriber("carol"), subscriber("malice"))
		for user, at := range map[string]int{"alice": 0, "carol": 1, "malice": 0} {
			for _, a := range []state.Assign{
				{Kind: state.SCSCF, User: user + "@ims.test", Hint: groups[at][state.SCSCF]},
				{Kind: state.PCSCF, User: "sip:" + user + "@ims.test", Hint: groups[1][state.PCSCF]},
			} {
				if r := w.propose(state.Command{Assign: &a}); r.Err != nil {
					t.Fatal(r.Err)
				}
			}
		}
		for _, tt := range []struct {
			q    api.UserQuery
			want string
		}{
			{api.UserQuery{}, "alice carol malice"},
			{api.UserQuery{Match: "ALICE"}, "alice malice"},
			{api.UserQuery{Match: "30111"}, "alice"},
			{api.UserQuery{Match: "bob"}, ""},
			{api.UserQuery{Worker: "s1"}, "alice malice"},
			{api.UserQuery{Worker: "s2"}, "carol"},
			{api.UserQuery{Worker: "p2", Match: "mal"}, "malice"},
			{api.UserQuery{Worker: "p1"}, ""},
		} {
			var got []string
			for tt.q.Limit = 1; ; {
				page, err := n.admin.Users(ctx, tt.q)
				if err != nil || len(page.Users) > 1 {
					t.Fatalf("%+v: %+v, %v", tt.q, page, err)
				}
				for _, u := range page.Users {
					got = append(got, strings.TrimSuffix(u.IMPI, "@ims.test"))
				}
				if tt.q.After = page.Next; page.Next == "" {
					break
				}
			}
			if strings.Join(got, " ") != tt.want {
				t.Errorf("%+v: %v, want %s", tt.q, got, tt.want)
			}
		}
		last, err := n.admin.Subscribers(ctx, api.SubscriberQuery{Before: api.End, Limit: 1})
		if err != nil || len(last.Subscribers) != 1 || last.Subscribers[0].IMPI != "malice@ims.test" {
			t.Fatalf("the last page is %+v, %v", last, err)
		}
		before, err := n.admin.Subscribers(ctx, api.SubscriberQuery{Before: last.Prev, Limit: 2})
		if err != nil || len(before.Subscribers) != 2 || before.Subscribers[0].IMPI != "bob@ims.test" || before.Next != last.Prev {
			t.Errorf("before it comes %+v, %v", before, err)
		}
		_, err = n.admin.Users(ctx, api.UserQuery{Worker: "s9"})
		refusedWith(t, err, api.NotFound, "worker list")
		_, err = n.admin.Users(ctx, api.UserQuery{After: "alice@ims.test"})
		refusedWith(t, err, api.Invalid, "after")
		_, err = n.admin.Subscribers(ctx, api.SubscriberQuery{Before: "garbage"})
		refusedWith(t, err, api.Invalid, "before")
	})
}

func TestTrafficGoesOnWhereAWorkerBeginsAnew(t *testing.T) {
	n := start(t, Options{})
	w, groups := n.serving()
	report := func(calls, failed uint64) {
		w.tell(rpc.Load, rpc.LoadMsg{CPU: 0.5, Memory: 1 << 20, Groups: []rpc.GroupLoad{
			{Group: groups[state.SCSCF], Started: calls, Registered: 2 * calls, Failed: failed, Messages: 10 * calls},
			{Group: groups[state.PCSCF], Failed: failed},
		}})
	}
	report(100, 50) // nobody knows since when
	report(110, 51)
	report(3, 0) // another engine
	report(5, 1)
	st := n.status("the reports are there", func(st api.Status) bool { return st.Traffic.Calls == 15 })
	if want := (api.Traffic{Calls: 15, Registrations: 30, Failures: 2, Messages: 150}); st.Traffic != want {
		t.Errorf("the cluster did %+v, want %+v", st.Traffic, want)
	}
	if node := st.Nodes[0]; node.CPU != 0.5 || node.Memory != 1<<20 {
		t.Errorf("node %+v", node)
	}
	for _, w := range st.Workers {
		if w.ID == "s1" && w.Traffic != (api.Traffic{Calls: 5, Registrations: 10, Failures: 1, Messages: 50}) {
			t.Errorf("worker %+v", w)
		}
	}
	// What is shown together is of one moment, however fast reports come.
	ctx, cancel := context.WithCancel(t.Context())
	var reports sync.WaitGroup
	reports.Go(func() {
		for calls := uint64(6); ctx.Err() == nil; calls++ {
			report(calls, 1)
		}
	})
	n.status("there is a rate", func(st api.Status) bool {
		for _, w := range st.Workers {
			if w.ID == "s1" && w.Traffic.Calls+10 != st.Traffic.Calls {
				t.Errorf("the cluster has %d calls, its worker %d and 10 before", st.Traffic.Calls, w.Traffic.Calls)
			}
		}
		return st.Rates.Calls > 0 && st.Rates.Registrations > st.Rates.Calls
	})
	cancel()
	reports.Wait()
}

// large is a cluster of 64 workers on 16 nodes, in pairs, with 20,000 calls.
func large(b *testing.B) (p *Process) {
	n := start(b, Options{made: func(made *Process) { p = made }})
	var workers []*worker
	var groups []uint32
	for i := range 16 {
		name := fmt.Sprintf("m%02d", i)
		w := n.over(n.remote(name, 2+i))
		hold(w, name, 2+i, uint64(2+i))
		w.tell(rpc.Follow, rpc.FollowMsg{}) // ends the feed: no copies of the state in this process
		w.propose(state.Command{PutNode: &state.Node{Name: name, ClusterAddr: fmt.Sprintf("127.0.0.9:%d", 7400+i), Service: n.host(2 + i), P: 5060, I: 4060, S: 6060}})
		load := rpc.LoadMsg{CPU: 0.5, Memory: 1}
		var own []uint32
		for j, k := range []state.Kind{state.PCSCF, state.PCSCF, state.SCSCF, state.SCSCF} {
			r := w.propose(state.Command{PutWorker: &state.Worker{ID: fmt.Sprintf("%c%02d-%d", k[0], i, j), Kind: k, Node: name}})
			own = append(own, r.Group)
			load.Groups = append(load.Groups, rpc.GroupLoad{Group: r.Group, Load: 0.5})
		}
		w.tell(rpc.Groups, rpc.GroupsMsg{Groups: own})
		w.tell(rpc.Load, load)
		workers, groups = append(workers, w), append(groups, own...)
	}
	n.status("all workers are connected", func(st api.Status) bool { return connected(st) == 64 })
	halves := make([][]rpc.Call, len(workers))
	for i := range 20_000 {
		k := rpc.Call{CallID: fmt.Sprintf("%08d@phone.example.org", i*7919%20_000), From: fmt.Sprintf("sip:u%07d@ims.test", i), To: fmt.Sprintf("sip:u%07d@ims.test", i+1), State: "confirmed", Started: time.Unix(int64(1e9+i), 0)}
		for half, role := range []string{"orig", "term"} {
			at := (i + half*i/16) % 16
			k.Role, k.Worker, k.Group, k.PCSCF = role, "s", groups[4*at+2], groups[4*at]
			halves[at] = append(halves[at], k)
		}
	}
	for i, w := range workers {
		w.answers(func(_ context.Context, method string, payload []byte) ([]byte, error) {
			var m rpc.CallsMsg
			if method != rpc.Calls || rpc.Decode(payload, &m) != nil {
				return nil, nil
			}
			reply := m.Pick(halves[i])
			reply.Served = everyGroup
			return rpc.Encode(reply), nil
		})
	}
	return p
}

// BenchmarkLarge is what a watch costs each time that it looks, and a page of 100
// calls with the work of all worker processes, in a cluster of 64 workers with 20,000
// calls.
func BenchmarkLarge(b *testing.B) {
	p := large(b)
	s := p.backend
	b.Run("watch", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := s.Status(b.Context()); err != nil {
				b.Fatal(err)
			}
		}
	})
	for name, q := range map[string]api.CallQuery{"calls": {}, "newest": {Sort: "-started"}, "from": {Sort: "from"}, "workers": {Sort: "workers"}, "match": {Match: "u0017"}, "nothing": {Match: "nobody"}} {
		q.Limit = 100
		b.Run("calls/"+name, func(b *testing.B) {
			for b.Loop() {
				if list, err := s.Calls(b.Context(), q); err != nil || len(list.Calls) == 0 && name != "nothing" {
					b.Fatalf("%+v, %v", list, err)
				}
			}
		})
	}
}
