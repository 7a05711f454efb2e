package chain

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// Web is the subject of a site whose web page has a button. Its agents are some users, or the Group.
const Web = "web"

var (
	// Visitors have a browser each, and may call several times.
	Visitors = []string{"v1", "v2", "v3"}

	visitorVerbs = []string{"call", "chat", "write", "key", "reload", "offline", "online", "hangup", "leave", "close"}
	webHabits    = []habit{{"confirm", 25}, {"ring-all", 30}, {"presence", 20}, {"voicemail", 25}, {"no-queue", 10}}

	// visitWeights are those of the verbs of visitors and agents.
	visitWeights = map[string]int{
		"call": 10, "chat": 5, "write": 6, "key": 8, "reload": 3, "offline": 3, "online": 8, "hangup": 3, "leave": 2, "close": 2,
		"answer": 24, "reject": 6, "redirect": 4, "transfer": 8, "dial": 3, "join": 16, "hold": 2, "resume": 8, "forward": 1, "dnd": 1, "wait": 4,
	}
)

// DrawWithVisitors returns the site of a seed, with a fault if its lowest bit is set. Its actions are
// drawn while it is played, since each depends on who rings.
func DrawWithVisitors(seed uint64, _ Faults, _ Pace) Script {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 5))}
	s := g.site(false, seed&1 != 0)
	for subject, habits := range s { // the simulation has no codec process for a page's G.711
		s[subject] = without(without(habits, "codecs=opus"), "codecs=g722")
	}
	agents := Group
	if g.chance(60) {
		agents = strings.Join(s.Members(Route), ",")
	}
	s[Web] = append(g.habits(webHabits), "agents="+agents, fmt.Sprint("draw=", seed))
	if !s["21"].Has("mailbox") {
		s[Web] = without(s[Web], "voicemail")
	}
	return Script{Site: s}
}

// drawVisit returns an action that is possible, by the weight of its verb.
func (g generator) drawVisit(p *visitPlayer) Action {
	targets := map[string][]string{
		"redirect": {"21", "23", OwnMailbox}, "transfer": slices.Concat(Users, []string{Group, Menu, DirectMailbox, Outside[0], "99"}),
		"dial": Users, "key": {"1", "1", "2"}, "forward": {"24", Outside[0], Group}, "dnd": {"on", "off"},
	}
	byVerb := map[string][]Action{}
	var urn []string
	for _, verb := range slices.Sorted(maps.Keys(visitWeights)) {
		for _, party := range slices.Concat([]string{""}, Visitors, p.site.Parties()) {
			a := Action{Party: party, Verb: verb, Target: pick(g, append(targets[verb], "")[:max(len(targets[verb]), 1)])}
			if p.site.has(a) && p.possible(a) {
				byVerb[verb] = append(byVerb[verb], a)
			}
		}
		if byVerb[verb] != nil {
			urn = append(urn, slices.Repeat([]string{verb}, visitWeights[verb])...)
		}
	}
	return pick(g, byVerb[pick(g, urn)])
}

func (g generator) drawVisitFault(names []string) *Fault {
	visitor := pick(g, Visitors[:2])
	at := pick(g, []string{"proxy of " + visitor, "proxy of " + visitor, "s-cscf of " + pick(g, Users), "media server"})
	return &Fault{Name: pick(g, names), At: at, After: g.IntN(8)}
}
