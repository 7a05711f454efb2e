package state

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func changeDial(t testing.TB, s *State, want Code, d DialPlanChange) *State {
	t.Helper()
	step, err := s.ApplyBatch(s.Index()+1, must(EncodeBatch([]Command{{DialPlan: &d}})))
	if got := step.Results[0].Err; err != nil || got == nil && want != "" || got != nil && got.Code != want {
		t.Fatalf("got %v, %v; want the code %q", got, err, want)
	}
	return step.State
}

func TestTrunksAndRoutesSurviveASnapshot(t *testing.T) {
	trunk := Trunk{Name: "a", Server: "sip:a.test", User: "u", Password: "hunter2", Sources: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	resolved := netip.MustParseAddrPort("198.51.100.1:5060")
	s, _ := New().Apply(1, []Command{{PutSubscribers: &PutSubscribers{Subscribers: []Subscriber{{IMPI: "x", Identities: []Identity{{URI: "sip:x@x"}}}}}}})
	s = changeDial(t, s, "", DialPlanChange{
		PutTrunk: &trunk, Addresses: &TrunkAddresses{"a", []netip.AddrPort{resolved}}, PutCaller: &Caller{IMPI: "x", Class: ClassPremium},
		PutRoutes: []Route{{Match: "+", Trunk: "a"}, {Incoming: true, Match: "+4930", Users: []string{"sip:x@x"}}},
	})
	var snapshot bytes.Buffer
	if err := EncodeSnapshot(&snapshot, s); err != nil {
		t.Fatal(err)
	}
	s = must(DecodeSnapshot(&snapshot))
	got, _ := s.Trunk("a")
	if got.Password != trunk.Password || s.RouteCount() != 2 || s.dial.numbers.n != 1 || s.Caller("x").Class != ClassPremium {
		t.Errorf("restored %+v", s.dial)
	}
	for addr, want := range map[string]bool{"198.51.100.1": true, "::ffff:192.0.2.9": true, "198.51.100.2": false} {
		if a := netip.MustParseAddr(addr); s.AnyTrunk(a) != want || s.FromTrunk(got, a) != want {
			t.Errorf("%s: want %v", addr, want)
		}
	}
	if text := fmt.Sprintf("%v %+v %#v %s", got, *got, got, must(json.Marshal(got))); strings.Contains(text, trunk.Password) {
		t.Errorf("the password is shown: %s", text)
	}
	if changeDial(t, s, "", DialPlanChange{PutTrunk: &trunk}).Trunks()[0] != got {
		t.Error("an unchanged trunk has a new pointer")
	}
	trunk.Server = "sip:b.test"
	if changeDial(t, s, "", DialPlanChange{PutTrunk: &trunk}).AnyTrunk(resolved.Addr()) {
		t.Error("the old server is still a source")
	}
	changeDial(t, s, Conflict, DialPlanChange{RemoveTrunk: "a"})
	if changeDial(t, s, NotFound, DialPlanChange{PutRoutes: []Route{{Match: "+1", Trunk: "a"}, {Match: "+2", Trunk: "b"}}}).OutgoingRoutes("+1") != nil {
		t.Error("a refused change left a route")
	}
	if s, _ = s.Apply(9, []Command{{RemoveSubscriber: &RemoveSubscriber{IMPI: "x"}}}); s.Caller("x").Class != "" {
		t.Error("the class outlasts the subscriber")
	}
}

func TestMatchRoutesFindsEveryPrefix(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	number := func() string { return fmt.Sprintf("+%o", 1<<21+random.IntN(3<<21)) }
	s, stored := changeDial(t, New(), "", DialPlanChange{PutTrunk: &Trunk{Name: "a", Server: "sip:a"}}), map[string]bool{}
	var history [][]Route
	for round := range 200 {
		var d DialPlanChange
		if round < 100 {
			for range MaxRouteChanges {
				d.PutRoutes = append(d.PutRoutes, Route{Match: number()[:1+random.IntN(9)], Trunk: "a"})
			}
			history = append(history, d.PutRoutes)
		} else {
			d.RemoveRoutes = history[round-100]
		}
		for _, r := range history[round%100] {
			stored[r.Match] = round < 100
		}
		s = changeDial(t, s, "", d)
		for range 50 {
			var got, want []string
			n := number()
			for _, routes := range s.MatchRoutes(nil, false, n) {
				got = append(got, routes[0].Match)
			}
			for i := len(n); i > 0; i-- {
				if stored[n[:i]] {
					want = append(want, n[:i])
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%s: got %v, want %v", n, got, want)
			}
		}
	}
}
