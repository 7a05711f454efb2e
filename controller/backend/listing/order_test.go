package listing_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/backend/listing"
	"bellwether/controller/state"
)

// crew is a state with the workers p1 to pN and s1 to sN, and their groups.
func crew(t testing.TB, n int) (st *state.State, groups map[string]state.GroupID) {
	st = worker(t, state.New())
	for i := range n {
		for _, k := range []state.Kind{state.PCSCF, state.SCSCF} {
			st = apply(t, st, state.Command{PutWorker: &state.Worker{ID: fmt.Sprintf("%c%d", k[0], i+1), Kind: k, Node: "n"}})
		}
	}
	groups = map[string]state.GroupID{}
	for g := range st.Groups() {
		groups[g.Home] = g.ID
	}
	return st, groups
}

func at(k state.Kind, user string, g state.GroupID) state.Command {
	return state.Command{Assign: &state.Assign{Kind: k, User: user, Hint: g}}
}

// rows are the entries of a page as user lists show them: who, with which identities.
func rows(subs []state.Subscriber) (out []string) {
	for _, s := range subs {
		var ids []string
		for _, id := range s.Identities {
			ids = append(ids, strings.TrimSuffix(strings.TrimPrefix(id.URI, "sip:"), "@d"))
		}
		out = append(out, strings.Join(ids, "+"))
	}
	return out
}

// through lists everything page by page, forwards or backwards.
func through(t *testing.T, st *state.State, q listing.Query, back bool) (out []string) {
	t.Helper()
	if back {
		q.Before = listing.End
	}
	for range 1000 {
		p, err := listing.List(st, q)
		if err != nil || len(p.Subscribers) > q.Limit {
			t.Fatalf("%+v: %v, %v", q, rows(p.Subscribers), err)
		}
		if back {
			out = append(rows(p.Subscribers), out...)
			q.Before = p.Prev
		} else {
			out = append(out, rows(p.Subscribers)...)
			q.After = p.Next
		}
		if q.After+q.Before == "" {
			return out
		}
	}
	t.Fatalf("it does not end: %v", out)
	return nil
}

func TestAListIsOrderedByAnyColumn(t *testing.T) {
	st, g := crew(t, 2)
	st = apply(t, st, put("d@d", "sip:a@d", "sip:z@d"), put("c@d", "sip:b@d"), put("b@d", "sip:c@d"), put("a@d", "sip:d@d"), put("off@d", "sip:off@d"),
		at(state.SCSCF, "a@d", g["s1"]), at(state.SCSCF, "b@d", g["s2"]), at(state.SCSCF, "c@d", g["s1"]), at(state.SCSCF, "d@d", g["s2"]),
		at(state.PCSCF, "sip:a@d", g["p2"]), at(state.PCSCF, "sip:z@d", g["p1"]), at(state.PCSCF, "sip:b@d", g["p1"]), at(state.PCSCF, "sip:d@d", g["p2"]))
	for _, tt := range []struct {
		name     string
		order    listing.Order
		users    bool
		match    string
		up, down string
	}{
		{"users by IMPI", listing.ByIMPI, true, "", "d c b a+z", "a+z b c d"},
		{"users by identity, each by itself", listing.ByIdentity, true, "", "a b c d z", "z d c b a"},
		{"users by the home S-CSCF, then by IMPI", listing.BySCSCF, true, "", "d b c a+z", "a+z c b d"},
		{"users by the home P-CSCF, who has none always last", listing.ByPCSCF, true, "", "b z a d c", "d a z b c"},
		{"users with a text", listing.BySCSCF, true, "sip:a", "a+z", "a+z"},
		{"subscribers by their first identity", listing.ByIdentity, false, "", "a+z b c d off", "off d c b a+z"},
		{"subscribers by secret", listing.BySecret, false, "", "d c b a+z off", "off a+z b c d"},
		{"subscribers with a text, strictly by IMPI", listing.ByIMPI, false, "C", "c b", "b c"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for down, want := range map[bool]string{false: tt.up, true: tt.down} {
				for limit := 1; limit < 7; limit++ {
					for looks := range 4 {
						q := listing.Query{Match: tt.match, Registered: tt.users, Order: tt.order, Down: down, Limit: limit, Looks: looks}
						for _, back := range []bool{false, true} {
							if got := strings.Join(through(t, st, q, back), " "); got != want {
								t.Errorf("%d a page, %d looks, down %t, from the end %t: %q, want %q", limit, looks, down, back, got, want)
							}
						}
					}
				}
			}
		})
	}
}

func TestSubscribersWithTheSameSecretsAreTogether(t *testing.T) {
	st := state.New()
	sim := state.AKA{K: make(state.Secret, 16), OPc: make(state.Secret, 16)}
	for i, s := range []state.Subscriber{
		{HA1: state.HA1{"MD5": strings.Repeat("0", 32)}},
		{},
		{AKA: &sim},
		{HA1: state.HA1{"MD5": strings.Repeat("0", 32)}, AKA: &sim},
		{HA1: state.HA1{"MD5": strings.Repeat("0", 32)}},
	} {
		s.IMPI = fmt.Sprint(i)
		s.Identities = []state.Identity{{URI: "sip:" + s.IMPI + "@d"}}
		st = apply(t, st, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{s}}})
	}
	if got := strings.Join(through(t, st, listing.Query{Order: listing.BySecret, Limit: 2}, false), " "); got != "1 0 4 3 2" {
		t.Errorf("the order is %s, want none, passwords, both, SIMs", got)
	}
}

// TestWhoStaysIsListedOnceInEveryOrder has users come, go and move between two pages,
// and workers with them.
func TestWhoStaysIsListedOnceInEveryOrder(t *testing.T) {
	for _, order := range []listing.Order{listing.ByIMPI, listing.ByIdentity, listing.ByPCSCF, listing.BySCSCF} {
		for _, down := range []bool{false, true} {
			rnd := rand.New(rand.NewPCG(1, 2))
			st, g := crew(t, 5)
			register := func(i int) {
				u, w := fmt.Sprintf("u%03d", i), rnd.IntN(4)+1 // p5 and s5 come and go
				if i%2 == 0 {
					w = rnd.IntN(5) + 1
				}
				st = apply(t, st, put(u+"@d", "sip:"+u+"@d"), at(state.SCSCF, u+"@d", g[fmt.Sprint("s", w)]), at(state.PCSCF, "sip:"+u+"@d", g[fmt.Sprint("p", w)]))
			}
			for i := range 200 {
				register(i)
			}
			times := map[string]int{}
			for q := (listing.Query{Registered: true, Order: order, Down: down, Limit: 7}); ; {
				p, err := listing.List(st, q)
				if err != nil {
					t.Fatal(err)
				}
				for _, u := range names(p.Subscribers) {
					times[u]++
				}
				if q.After = p.Next; q.After == "" {
					break
				}
				for range 10 {
					i := 2 * rnd.IntN(100)
					if u := fmt.Sprintf("u%03d@d", i); exists(st, u) {
						st = apply(t, st, remove(u))
					}
					if i%4 == 0 {
						register(i)
					}
				}
			}
			for i := 1; i < 200; i += 2 {
				if u := fmt.Sprintf("u%03d", i); times[u] != 1 {
					t.Errorf("by %s, down %t: %s is listed %d times", order, down, u, times[u])
				}
			}
		}
	}
}

func exists(st *state.State, impi string) bool {
	_, ok := st.Subscriber(impi)
	return ok
}

func TestAPageGoesOnWhereAWorkerIsGone(t *testing.T) {
	st, g := crew(t, 3)
	for i := range 6 {
		u := fmt.Sprintf("u%d@d", i)
		st = apply(t, st, put(u, "sip:"+u), at(state.SCSCF, u, g[fmt.Sprint("s", i%3+1)]), at(state.PCSCF, "sip:"+u, g[fmt.Sprint("p", i%3+1)]))
	}
	for order, down := range map[listing.Order]bool{listing.BySCSCF: false, listing.ByPCSCF: true} {
		q := listing.Query{Registered: true, Order: order, Down: down, Limit: 3}
		p, err := listing.List(st, q) // ends in the middle of worker 2
		if err != nil {
			t.Fatal(err)
		}
		left := apply(t, st, remove("u1@d"), remove("u4@d"))
		q.After = p.Next
		rest, err := listing.List(left, q)
		want := []string{"u2", "u5"}
		if down {
			want = []string{"u3", "u0"}
		}
		if err != nil || !slices.Equal(names(rest.Subscribers), want) {
			t.Errorf("by %s, down %t: after %q comes %v, %v; want %v", order, down, q.After, names(rest.Subscribers), err, want)
		}
	}
}

// BenchmarkOrders is what a page of 100 costs where 1,000,000 users are spread over 32
// P- and 32 S-CSCFs, and how long it takes to go through all of them.
func BenchmarkOrders(b *testing.B) {
	st, g := crew(b, 32)
	const all, batch = 1_000_000, 50_000
	for i := 0; i < all; {
		cmds := make([]state.Command, 0, 3*batch)
		for ; len(cmds) < 3*batch; i++ {
			u := fmt.Sprintf("u%07d@d", i*7919%all)
			cmds = append(cmds, put(u, "sip:"+u), at(state.SCSCF, u, g[fmt.Sprint("s", i%32+1)]), at(state.PCSCF, "sip:"+u, g[fmt.Sprint("p", i%31+1)]))
		}
		st = apply(b, st, cmds...)
	}
	run := func(b *testing.B, q listing.Query, pages int) (found int) {
		q.Registered = q.Order != listing.BySecret
		q.Looks = 5000
		for n := 0; n < pages; n++ {
			p, err := listing.List(st, q)
			if err != nil {
				b.Fatal(err)
			}
			found += len(p.Subscribers)
			if q.After = p.Next; q.After == "" {
				break
			}
		}
		return found
	}
	for _, order := range []listing.Order{listing.ByIMPI, listing.ByIdentity, listing.ByPCSCF, listing.BySCSCF, listing.BySecret} {
		for _, bb := range []struct {
			name  string
			q     listing.Query
			pages int
		}{{"first", listing.Query{Limit: 100}, 1}, {"down", listing.Query{Limit: 100, Down: true}, 1}, {"all", listing.Query{Limit: 1000}, all}, {"nobody", listing.Query{Match: "nobody", Limit: 100}, all}} {
			b.Run(cmp.Or(string(order), "found")+"/"+bb.name, func(b *testing.B) {
				bb.q.Order = order
				for b.Loop() {
					if got := run(b, bb.q, bb.pages); bb.name == "all" && got != all {
						b.Fatalf("%d are listed", got)
					}
				}
			})
		}
	}
}
