package fitness

import (
	"strings"
	"testing"
	"time"
)

func TestAnAddressIsGivenUpOnlyForANodeThatAnswers(t *testing.T) {
	lost := AddressSight{Holds: true, Probed: true, Loss: TotalLoss, OthersAnswer: true}
	with := func(s AddressSight, change func(*AddressSight)) AddressSight { change(&s); return s }
	fine := with(lost, func(s *AddressSight) { s.Loss = 0 })
	blocked := with(lost, func(s *AddressSight) { s.Holds = false })
	open := with(blocked, func(s *AddressSight) { s.Loss = 0 })
	alone := with(lost, func(s *AddressSight) { s.OthersAnswer = false })
	type step struct {
		sight   AddressSight
		seconds int
		want    Reach
	}
	for name, steps := range map[string][]step{
		"it returns when the spare port answers again": {{fine, 9, Reached}, {lost, 1, Unreached}, {blocked, 800, Unproven}, {open, 1, Reached}},
		"a spare port that stays closed earns one trial": {
			{fine, 9, Reached}, {lost, 1, Unreached}, {blocked, 9, Unreached}, {blocked, 890, Unproven}, {blocked, 2, Reached}, {lost, 1, Unreached}, {blocked, 9999, Unproven},
		},
		"a fault of all nodes is nobody's":   {{fine, 9, Reached}, {alone, 99, Reached}},
		"nor is its end at the others first": {{fine, 9, Reached}, {alone, 9, Reached}, {lost, 4, Suspected}, {fine, 1, Reached}},
		"a flood would follow the address":   {{fine, 9, Reached}, {with(lost, func(s *AddressSight) { s.Busy = true }), 99, Reached}},
		"a hook has its time": {
			{open, 9, Reached}, {with(lost, func(s *AddressSight) { s.Grace = 40 * time.Second }), 39, Suspected}, {lost, 1, Unreached},
		},
		"what the spare port does not show is tried ever more rarely": {
			{fine, 9, Reached}, {lost, 1, Unreached}, {open, 59, Unproven}, {open, 2, Reached}, {lost, 1, Unreached}, {open, 239, Unproven}, {open, 2, Reached},
			{fine, 1, Reached}, {lost, 1, Unreached}, {open, 61, Reached},
		},
		"the last node is judged as a lone one": {{fine, 9, Reached}, {lost, 1, Unreached}, {AddressSight{Holds: true}, 9, Unproven}, {AddressSight{Holds: true}, 1, Reached}},
	} {
		var w AddressWatch
		var now time.Duration
		for i, s := range steps {
			var got Reach
			for range s.seconds {
				now += time.Second
				s.sight.Now = now
				got = w.See(s.sight)
			}
			if got != s.want {
				t.Errorf("%s: step %d ends with %d, want %d", name, i, got, s.want)
			}
		}
	}
}

// Each node's watch is given what the others tell, and the provider's answers.
func TestTrunksLeaveOnlyForANodeThatReachesThemAll(t *testing.T) {
	for _, tt := range []struct {
		name    string
		reaches [3]string // the trunks that answer each node; the first node has their address
		want    [3]string
	}{
		{"the holder alone has lost one", [3]string{"b", "ab", "ab"}, [3]string{"a", "", ""}},
		{"it is down for all", [3]string{"b", "b", "b"}, [3]string{}},
		{"another node would lose the second", [3]string{"b", "a", "ab"}, [3]string{"a", "suspected", ""}},
	} {
		var watches [3]TrunkWatch
		var got [3]string
		probes := 0
		for now := time.Second; now < 7*time.Second; now += time.Second / 2 {
			for i := range watches {
				s := TrunkSight{Now: now, Trunks: []TrunkPath{{Name: "a", Silent: true}, {Name: "b"}}, Holds: i == 0, Home: i == 0, Compares: i > 0}
				for other := range watches {
					if tries := watches[other].Tries(); other == 0 && i > 0 {
						s.OfHolder = tries
					} else if other != i {
						s.OfOthers = append(s.OfOthers, tries...)
					}
				}
				r, due := watches[i].See(s)
				if got[i] = r.Trunk; r.Suspected {
					got[i] = "suspected"
				}
				for _, trunk := range due {
					probes++
					answered := strings.Contains(tt.reaches[i], trunk)
					watches[i].Tried(trunk, answered, answered)
				}
			}
		}
		if got != tt.want || tt.want[0] == "" && probes > 18 {
			t.Errorf("%s: %q after %d probes, want %q", tt.name, got, probes, tt.want)
		}
	}
}
