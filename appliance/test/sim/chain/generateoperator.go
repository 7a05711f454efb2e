package chain

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// DrawWithOperator is Draw for a chain in which the Operator acts too. Much of it is about one number.
func DrawWithOperator(seed uint64, faults Faults, pace Pace) Script {
	g, ring, faulty := generator{Rand: rand.New(rand.NewPCG(seed, 4))}, seed&1 != 0, seed&2 != 0
	g.focus = pick(g, Users)
	s := Script{Site: g.staffed(g.site(ring, faulty))}
	weights := g.weights(Pair{})
	weights["dial"] *= 3
	w, now, length := newWorld(s.Site, pace), time.Duration(0), 10+g.IntN(11)
	struck, saves := 1+g.IntN(length-1), g.IntN(length/2) // an early backup leaves time for restores
	for i := range length {
		var took time.Duration
		var fault *Fault
		if faulty && i == struck {
			now, took, fault = w.awaitQuiet(now, faultGuard), 2*time.Second, g.fault(ring, faults)
		}
		a, ok := g.action(w, weights, "")
		if former := g.formerAction(); g.chance(15) && w.possible(former) {
			a = former
		} else if !ok || g.chance(30) {
			a = g.task(w)
		}
		if i == saves {
			a = Action{Party: Operator, Verb: "backup"}
		}
		if a.Fault = fault; fault != nil && strings.HasSuffix(fault.At, " of ") {
			fault.At += g.involved(w, a)
		}
		now = w.awaitQuiet(now, w.guard(a))
		s.Actions = append(s.Actions, a)
		w.begin(a, span{now, now + took})
		now = w.settle(0) + pace.Listen
		for _, p := range w.doubtful {
			w.hangUpLines(p)
		}
		w.doubtful = nil
	}
	return s
}

func (g generator) name() string { return pick(g, slices.Sorted(maps.Keys(Names))) }

// staffed gives a site names, a team's mailbox, and further forwardings to the focus.
func (g generator) staffed(s Site) Site {
	s[Group] = append(s[Group], "team")
	for _, user := range Users {
		if g.chance(60) {
			s[user] = append(s[user], "name="+g.name())
		}
		if g.chance(30) {
			s[user] = append(s[user], "own-name")
		}
		if service := pick(g, Services); user != g.focus && g.chance(40) && s[user].Value(service) == "" {
			s[user] = append(s[user], service+"="+g.focus)
		}
	}
	return s
}

func (g generator) user() string {
	if g.chance(75) {
		return g.focus
	}
	return pick(g, Users)
}

// task draws a possible action of the Operator.
func (g generator) task(w *world) Action {
	var urn []task
	for _, t := range allTasks {
		urn = append(urn, slices.Repeat([]task{t}, t.weight)...)
	}
	for {
		a := Action{Party: Operator, Verb: pick(g, urn).name, Target: g.user()}
		switch a.Verb {
		case "rename", "add", "replace", "import":
			a.Value = g.name()
		case "members":
			members := slices.Compact(slices.Sorted(slices.Values([]string{g.user(), pick(g, Users), pick(g, Users)})))
			a.Target, a.Value = pick(g, []string{Group, Route}), strings.Join(members, ",")
		case "overflow":
			a.Target, a.Value = Group, pick(g, []string{g.user(), MailboxPrefix + g.user(), Outside[0]})
		case "backup", "restore-all":
			a.Target = ""
		}
		if w.possible(a) {
			return a
		}
	}
}

func (g generator) formerAction() Action {
	if g.chance(30) {
		return Action{Party: Former(g.user()), Verb: "register"}
	}
	return Action{Party: Former(g.user()), Verb: "dial", Target: pick(g, callable)}
}

// focused mostly leaves the actions of the focus, and those whose target is or was a way to it, if there are any.
func (g generator) focused(w *world, all []Action) []Action {
	if g.focus == "" || g.chance(30) {
		return all
	}
	names := func(targets ...string) bool {
		return slices.ContainsFunc(targets, func(t string) bool { return strings.HasSuffix(t, g.focus) })
	}
	some := slices.DeleteFunc(slices.Clone(all), func(a Action) bool {
		ways := slices.Concat(w.members[a.Target], slices.Collect(maps.Values(w.services[a.Target])))
		return !names(append(ways, a.Party, a.Target, w.overflow[a.Target], w.menu[a.Target])...)
	})
	if len(some) == 0 {
		return all
	}
	return some
}
