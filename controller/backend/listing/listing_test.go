package listing_test

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/backend/listing"
	"bellwether/controller/state"
)

func apply(t testing.TB, st *state.State, cmds ...state.Command) *state.State {
	t.Helper()
	next, results := st.Apply(st.Index()+1, cmds)
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return next
}

func put(impi string, identities ...string) state.Command {
	sub := state.Subscriber{IMPI: impi}
	for _, id := range identities {
		sub.Identities = append(sub.Identities, state.Identity{URI: id})
	}
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}}
}

func remove(impi string) state.Command {
	return state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: impi}}
}

func assign(impi string) state.Command {
	return state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: impi}}
}

func worker(t testing.TB, st *state.State) *state.State {
	return apply(t, st, state.Command{PutNode: &state.Node{Name: "n", ClusterAddr: "127.0.0.1:7400", Service: netip.MustParseAddr("127.0.0.1"), P: 5060, I: 4060, S: 6060}}, state.Command{PutWorker: &state.Worker{ID: "s", Kind: state.SCSCF, Node: "n"}})
}

func names(subs []state.Subscriber) []string {
	out := []string{}
	for _, s := range subs {
		out = append(out, strings.TrimSuffix(s.IMPI, "@d"))
	}
	return out
}

// forwards and backwards list everything page by page.
func forwards(t *testing.T, st *state.State, q listing.Query) (out []string) {
	t.Helper()
	for range 1000 {
		p, err := listing.List(st, q)
		if err != nil || len(p.Subscribers) > q.Limit {
			t.Fatalf("after %q: %v, %v", q.After, names(p.Subscribers), err)
		}
		out = append(out, names(p.Subscribers)...)
		if q.After = p.Next; p.Next == "" {
			return out
		}
	}
	t.Fatalf("it does not end: %v", out)
	return nil
}

func backwards(t *testing.T, st *state.State, q listing.Query) (out []string) {
	t.Helper()
	q.Before = listing.End
	for range 1000 {
		p, err := listing.List(st, q)
		if err != nil || len(p.Subscribers) > q.Limit {
			t.Fatalf("before %q: %v, %v", q.Before, names(p.Subscribers), err)
		}
		out = append(names(p.Subscribers), out...)
		if q.Before = p.Prev; p.Prev == "" {
			return out
		}
	}
	t.Fatalf("it does not end: %v", out)
	return nil
}

func TestWhatIsFoundAndInWhichOrder(t *testing.T) {
	st := worker(t, state.New())
	st = apply(t, st,
		put("alice@d", "sip:alice@d", "tel:+4930111"), put("alina@d", "sip:boss@d"), put("Bob@d", "sip:Bob@d"),
		put("262011@d", "sip:malice@d", "sip:ali@d", "sip:alibi@d"), put("zoe@d", "sip:zoe@d", "tel:+4930222"),
		assign("alice@d"), assign("zoe@d"))
	for _, tt := range []struct{ name, match, want, registered string }{
		{"everybody", "", "262011 Bob alice alina zoe", "alice zoe"},
		{"the beginning of an IMPI, then of an identity, then a part", "ali", "alice alina 262011", "alice"},
		{"the same in capitals", "ALI", "alice alina 262011", "alice"},
		{"somebody who is found by several identities", "alib", "262011", ""},
		{"a part", "lic", "262011 alice", "alice"},
		{"an exact identity", "sip:boss@d", "alina", ""},
		{"a number", "+4930", "alice zoe", "alice zoe"},
		{"a number without its plus", "49302", "zoe", "zoe"},
		{"a part of a number", "302", "zoe", "zoe"},
		{"small letters for capitals", "bob", "Bob", ""},
		{"a scheme that is not meant", "si", "", ""},
		{"a whole name with spaces around", " zoe ", "zoe", "zoe"},
		{"nobody", "nobody", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for limit := 1; limit < 7; limit++ {
				for registered, want := range map[bool]string{false: tt.want, true: tt.registered} {
					for looks := range 4 {
						q := listing.Query{Match: tt.match, Registered: registered, Limit: limit, Looks: looks}
						if got := strings.Join(forwards(t, st, q), " "); got != want {
							t.Errorf("%d a page, registered %t: %q, want %q", limit, registered, got, want)
						}
						if got := strings.Join(backwards(t, st, q), " "); got != want {
							t.Errorf("%d a page, registered %t, backwards: %q, want %q", limit, registered, got, want)
						}
					}
				}
			}
		})
	}
}

func many(t testing.TB, n int) *state.State {
	st := worker(t, state.New())
	const batch = 50_000
	for i := 0; i < n; {
		cmds := make([]state.Command, 0, 2*min(n, batch))
		for ; i < n && len(cmds) < 2*batch; i++ {
			u := fmt.Sprintf("u%07d@d", i)
			cmds = append(cmds, put(u, "sip:"+u, fmt.Sprintf("tel:+49%07d", i)), assign(u))
		}
		st = apply(t, st, cmds...)
	}
	return st
}

func TestAPageThatCostsTooMuchComesShort(t *testing.T) {
	st := many(t, 1000)
	q := listing.Query{Match: "77@d", Limit: 100, Looks: 50}
	first, err := listing.List(st, q)
	if err != nil || len(first.Subscribers) != 0 || first.Next == "" {
		t.Fatalf("the first page has %v, then %q, %v", names(first.Subscribers), first.Next, err)
	}
	var want []string
	for i := 77; i < 1000; i += 100 {
		want = append(want, fmt.Sprintf("u%07d", i))
	}
	if got := forwards(t, st, q); !slices.Equal(got, want) {
		t.Errorf("in all it is %v", got)
	}
	if got := backwards(t, st, q); !slices.Equal(got, want) {
		t.Errorf("backwards it is %v", got)
	}
}

func TestNobodyWhoStaysIsLostOrListedTwice(t *testing.T) {
	for _, match := range []string{"", "u", "00"} {
		st := many(t, 200)
		stays := map[string]int{}
		for i := 1; i < 200; i += 2 {
			stays[fmt.Sprintf("u%07d", i)] = 0
		}
		q := listing.Query{Match: match, Limit: 7}
		for page := 0; ; page++ {
			p, err := listing.List(st, q)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range names(p.Subscribers) {
				if _, ok := stays[n]; ok {
					stays[n]++
				}
			}
			if q.After = p.Next; q.After == "" {
				break
			}
			// Those at whom the page ended go, and others come, everywhere.
			for _, sub := range p.Subscribers {
				var n int
				if fmt.Sscanf(sub.IMPI, "u%d@d", &n); n%2 == 0 && strings.HasSuffix(sub.IMPI, "@d") {
					st = apply(t, st, remove(sub.IMPI))
				}
			}
			if next := strings.TrimLeft(q.After[2:], "siptel:+"); strings.HasPrefix(next, "u") {
				if _, ok := stays[strings.TrimSuffix(next, "@d")]; !ok {
					st = apply(t, st, remove(next))
				}
			}
			st = apply(t, st, put(fmt.Sprintf("u00000%02dx@d", page), fmt.Sprintf("sip:new%d@d", page)))
		}
		for n, times := range stays {
			if times != 1 {
				t.Errorf("%q: %s is listed %d times", match, n, times)
			}
		}
	}
}

func TestAPageLeadsBackToTheOneBefore(t *testing.T) {
	st := many(t, 50)
	q := listing.Query{Match: "u", Limit: 10}
	first, _ := listing.List(st, q)
	second, _ := listing.List(st, listing.Query{Match: "u", Limit: 10, After: first.Next})
	again, err := listing.List(st, listing.Query{Match: "u", Limit: 10, Before: second.Prev})
	if err != nil || !slices.Equal(names(again.Subscribers), names(first.Subscribers)) || again.Prev != "" {
		t.Errorf("before the second page comes %v, %v", names(again.Subscribers), err)
	}
	onward, err := listing.List(st, listing.Query{Match: "u", Limit: 10, After: again.Next})
	if err != nil || !slices.Equal(names(onward.Subscribers), names(second.Subscribers)) {
		t.Errorf("and then %v, %v", names(onward.Subscribers), err)
	}
}

func TestAPageIsAskedForAgainFromWhereItBegins(t *testing.T) {
	st := many(t, 100)
	for _, match := range []string{"", "1"} {
		last, err := listing.List(st, listing.Query{Match: match, Before: listing.End, Limit: 7})
		if err != nil || last.Prev == "" {
			t.Fatalf("the last page: %+v, %v", last, err)
		}
		again, err := listing.List(st, listing.Query{Match: match, After: last.Prev, Limit: 7})
		if err != nil || !slices.Equal(names(again.Subscribers), names(last.Subscribers)) {
			t.Errorf("%q: %v was %v, %v", match, names(again.Subscribers), names(last.Subscribers), err)
		}
	}
}

func TestGarbageIsNoPlace(t *testing.T) {
	st := many(t, 3)
	for _, s := range []string{"x", "0", "0<", "alice@d", "9<u", "1<u", "/<u", ":<u", "0=u", "\x00\x00\x00", "end "} {
		if _, err := listing.List(st, listing.Query{Limit: 1, After: s}); !errors.Is(err, listing.ErrPlace) {
			t.Errorf("after %q: %v", s, err)
		}
		if _, err := listing.List(st, listing.Query{Limit: 1, Before: s}); !errors.Is(err, listing.ErrPlace) {
			t.Errorf("before %q: %v", s, err)
		}
	}
	if _, err := listing.List(st, listing.Query{Match: "u", Limit: 1, After: "1<tel:1"}); !errors.Is(err, listing.ErrPlace) {
		t.Errorf("a place of another text: %v", err)
	}
}

func FuzzPlace(f *testing.F) {
	st := many(f, 10)
	f.Add("u", "0>u0000003@d", true)
	f.Add("", "end", false)
	f.Fuzz(func(t *testing.T, match, at string, back bool) {
		q := listing.Query{Match: match, Limit: 3, After: at}
		if back {
			q.After, q.Before = "", at
		}
		p, err := listing.List(st, q)
		if err == nil && len(p.Subscribers) > 3 {
			t.Error("too many")
		}
	})
}

// BenchmarkMillion is what a page of 100 costs where there are 1,000,000 subscribers,
// all of them registered, if 5,000 may be looked at for it; and what it costs in all,
// page by page, to find that nobody has a text in his names.
func BenchmarkMillion(b *testing.B) {
	st := many(b, 1_000_000)
	for name, registered := range map[string]bool{"subscribers": false, "users": true} {
		for _, bb := range []struct {
			name string
			q    listing.Query
		}{
			{"first", listing.Query{}},
			{"middle", listing.Query{After: "0>u0500000@d"}},
			{"last", listing.Query{Before: listing.End}},
			{"begin", listing.Query{Match: "u07777"}},
			{"exact", listing.Query{Match: "+490777777"}},
			{"part", listing.Query{Match: "7777@d"}},
		} {
			b.Run(name+"/"+bb.name, func(b *testing.B) {
				q := bb.q
				q.Registered, q.Limit, q.Looks = registered, 100, 5000
				for b.Loop() {
					if p, err := listing.List(st, q); err != nil || len(p.Subscribers) == 0 && bb.name != "part" {
						b.Fatalf("%v, %v", names(p.Subscribers), err)
					}
				}
			})
		}
		b.Run(name+"/nobody", func(b *testing.B) {
			for b.Loop() {
				for q := (listing.Query{Match: "nobody", Registered: registered, Limit: 100, Looks: 5000}); ; {
					p, err := listing.List(st, q)
					if err != nil {
						b.Fatal(err)
					}
					if q.After = p.Next; q.After == "" {
						break
					}
				}
			}
		})
	}
}
