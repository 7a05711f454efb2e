package chain

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Faults are the names that a Stage knows, for a cluster and for a ring.
type Faults struct{ Cluster, Ring []string }

type generator struct {
	*rand.Rand
	equipment Site   // nil: it is drawn too
	focus     string // the number that a chain with the Operator is about
}

func (g generator) chance(percent int) bool { return g.IntN(100) < percent }

func pick[T any](g generator, from []T) T { return from[g.IntN(len(from))] }

// The search for a chain with a pair of actions ends after so many draws. Real equipment cannot play every pair.
const (
	maxDraws          = 20_000
	maxEquipmentDraws = 100
)

// Draw returns the chain of a seed: on a ring if its lowest bit is set, and with a fault if the next is.
// The seeds take turns at AllPairs, so that rare ones occur too.
func Draw(seed uint64, faults Faults, pace Pace) Script {
	g, pairs := generator{Rand: rand.New(rand.NewPCG(seed, 3))}, AllPairs()
	return g.chainWith(pairs[seed%uint64(len(pairs))], seed&1 != 0, seed&2 != 0, faults, pace)
}

// DrawFor returns a chain without a fault for some equipment, as in Site.With.
func DrawFor(seed uint64, equipment Site, pace Pace) Script {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 3)), equipment: equipment}
	return g.chainWith(pick(g, AllPairs()), false, false, Faults{}, pace)
}

func (g generator) chainWith(pair Pair, ring, faulty bool, faults Faults, pace Pace) (s Script) {
	draws := maxDraws
	if g.equipment != nil {
		draws = maxEquipmentDraws
	}
	for range draws {
		s = g.chain(ring, faulty, pair, faults, pace)
		if slices.Contains(Pairs(s.Actions), pair) {
			break
		}
	}
	return s
}

func (g generator) chain(ring, faulty bool, pair Pair, faults Faults, pace Pace) Script {
	s := Script{Site: g.site(ring, faulty)}
	if g.equipment != nil {
		s.Site = s.Site.With(g.equipment)
	}
	weights := g.weights(pair)
	w, now, length := newWorld(s.Site, pace), time.Duration(0), 5+g.IntN(11)
	struck := 1 + g.IntN(length-1)
	for i := range length {
		var took time.Duration
		var fault *Fault
		if faulty && i == struck {
			now, took = w.awaitQuiet(now, faultGuard), 2*time.Second
			fault = g.fault(ring, faults)
		}
		var wanted string
		if i > 0 && kindOf(s.Actions[i-1].Verb) == pair[0] && !slices.Contains(Pairs(s.Actions), pair) {
			wanted = pair[1]
		}
		a, ok := g.action(w, weights, wanted)
		if !ok {
			break
		}
		if a.Fault = fault; fault != nil && strings.HasSuffix(fault.At, " of ") {
			fault.At += g.involved(w, a)
		}
		s.Actions = append(s.Actions, a)
		w.begin(a, span{now, now + took})
		now = w.settle(0) + pace.Listen
	}
	return s
}

// weights draws those of the verbs, among which are the pair's.
func (g generator) weights(pair Pair) map[string]int {
	weights := map[string]int{}
	for _, v := range allVerbs { // half of them are off, so that rare ones meet
		if v.name == "dial" || v.name == "answer" || slices.Contains(pair[:], kindOf(v.name)) || g.chance(50) {
			weights[v.name] = v.weight
		}
	}
	return weights
}

func (g generator) habits(table []habit) (h Habits) {
	for _, row := range table {
		key, _, _ := strings.Cut(row.word, "=")
		if h.Value(key) == "" && g.chance(row.percent) {
			h = append(h, row.word)
		}
	}
	return h
}

func (g generator) site(ring, faulty bool) Site {
	s, nodes := Site{"site": g.habits(siteHabits), "provider": g.habits(providerHabits)}, 1
	add := func(subject string, when bool, word string) {
		if when {
			s[subject] = append(s[subject], word)
		}
	}
	if faulty || g.chance(50) {
		nodes = 3
	}
	add("site", ring, "ring")
	add("site", nodes > 1, fmt.Sprint("nodes=", nodes))
	if g.chance(30) {
		s[SecondPhone] = nil
	}
	for _, phone := range s.Phones() {
		s[phone] = g.habits(phoneHabits)
		node := 1 + g.IntN(nodes)
		add(phone, node > 1, fmt.Sprint("node=", node))
		add(phone, phone != SecondPhone && g.chance(50), "mailbox")
	}
	add(Outside[2], g.chance(50), "anonymous")
	for _, number := range []string{Group, Route} {
		var members []string
		for _, i := range g.Perm(len(Users))[:2+g.IntN(2)] {
			members = append(members, Users[i])
		}
		if number == Group && g.chance(20) {
			members = append(members, Outside[1])
		}
		add(number, true, "members="+strings.Join(members, ","))
	}
	add(Group, g.chance(40), "linear")
	overflow := pick(g, append([]string{MailboxPrefix + "21", Outside[0]}, Users...))
	add(Group, g.chance(60) && (overflow != MailboxPrefix+"21" || s["21"].Has("mailbox")), "overflow="+overflow)
	w := newWorld(s, Pace{})
	for _, user := range Users {
		add(user, g.chance(5), "dnd")
		add(user, g.chance(20), "no-call-waiting")
		add(user, g.chance(40), "pickup-group")
		for _, service := range Services {
			target := pick(g, forwardable)
			add(user, g.chance(10) && w.possible(Action{Party: user, Verb: service, Target: target}), service+"="+target)
		}
	}
	return s
}

// action draws one that is possible: of the wanted kind, or else by the weight of its verb. A further
// call is less likely in a busy office, so that chains grow long and not wide.
func (g generator) action(w *world, weights map[string]int, wanted string) (Action, bool) {
	var urn []verb
	for _, v := range allVerbs {
		weight := weights[v.name]
		if v.name == "dial" && w.lines() > 2 {
			weight /= 3
		}
		urn = append(urn, slices.Repeat([]verb{v}, weight)...)
	}
	for len(urn) > 0 {
		v := pick(g, urn)
		if some := slices.DeleteFunc(slices.Clone(urn), func(v verb) bool { return kindOf(v.name) != wanted }); len(some) > 0 {
			v = pick(g, some)
		}
		if all := w.choices(v); len(all) > 0 {
			return pick(g, g.focused(w, all)), true
		}
		urn = slices.DeleteFunc(urn, func(other verb) bool { return other.name == v.name })
	}
	return Action{}, false
}

func (w *world) lines() (n int) {
	for _, p := range w.parties {
		n += len(p.lines())
	}
	return n
}

// choices returns the possible actions of a verb. Those of parties who are in a call, and of the
// calls that come from outside, are there several times.
func (w *world) choices(v verb) (all []Action) {
	targets := v.targets
	if targets == nil {
		targets = []string{""}
	}
	for _, p := range w.parties {
		times := 1
		if len(p.lines()) > 0 {
			times = 5
		} else if p.outside() {
			times = 2
		}
		for _, target := range targets {
			a := Action{Party: p.name, Verb: v.name, Target: target}
			if v.name == "wait" {
				a.Party = ""
			}
			if p.can(v.name) && v.possible(w, p, target) {
				all = append(all, slices.Repeat([]Action{a}, times)...)
			}
		}
	}
	return all
}

func (g generator) fault(ring bool, faults Faults) *Fault {
	names, roles := faults.Cluster, []string{"p-cscf of ", "s-cscf of ", "s-cscf of ", "trunk", "media server"}
	if ring {
		names, roles = faults.Ring, []string{"pn of ", "pn of ", "trunk"}
	}
	return &Fault{Name: pick(g, names), At: pick(g, roles), After: g.IntN(12)}
}

// involved draws a user who is in a call, or is about to be.
func (g generator) involved(w *world, a Action) string {
	users := []string{"21"}
	for _, p := range w.parties {
		if !p.outside() && (len(p.legs) > 0 || p.name == a.Party || p.name == a.Target) {
			users = append(users, UserOf(p.name), UserOf(p.name), UserOf(p.name))
		}
	}
	return pick(g, users)
}

// Pair has the verbs of two actions that follow each other. The Services count as the first of them, and so do the Switches.
type Pair [2]string

func kindOf(verb string) string {
	for _, kind := range [][]string{Services, Switches} {
		if slices.Contains(kind, verb) {
			return kind[0]
		}
	}
	return verb
}

// AllPairs returns those that are possible.
func AllPairs() (pairs []Pair) {
	for _, a := range allVerbs {
		for _, b := range allVerbs {
			if kindOf(a.name) == a.name && kindOf(b.name) == b.name {
				pairs = append(pairs, Pair{a.name, b.name})
			}
		}
	}
	return pairs
}

// Pairs returns those of a chain.
func Pairs(actions []Action) (pairs []Pair) {
	for i := 1; i < len(actions); i++ {
		pairs = append(pairs, Pair{kindOf(actions[i-1].Verb), kindOf(actions[i].Verb)})
	}
	return pairs
}
