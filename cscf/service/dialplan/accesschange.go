package dialplan

import (
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Since returns a warning for all that a change has made worse: each new problem, each dial string
// that no longer gets through, each lost backup trunk, and each site whose calls now leave at another. The last three also
// where that is no Problem, as at a PN without phones.
func (a Access) Since(before Access) (warnings []string) {
	problems := a.newSince(before)
	for _, p := range problems {
		warnings = append(warnings, p.String())
	}
	for _, site := range a.Sites {
		was := before.site(site.PN)
		lost := slices.DeleteFunc(slices.Clone(was.Numbers), func(dialled string) bool {
			return site.reaches(dialled) || slices.ContainsFunc(problems, func(p Problem) bool { return p.explains(site.PN, dialled) })
		})
		var text string
		switch {
		case len(lost) == 0:
		case len(site.Numbers) == 0:
			text = "no trunk carries " + site.Calls() + " any more"
		case slices.ContainsFunc(a.Sites, func(other SiteAccess) bool { return slices.ContainsFunc(lost, other.reaches) }):
			text = "calls" + site.of() + " to " + enumerate(lost) + " no longer reach the emergency services"
		default:
			text = "calls to " + enumerate(lost) + " no longer reach the emergency services"
		}
		if text != "" && !slices.Contains(warnings, text) {
			warnings = append(warnings, text)
		}
		for _, step := range was.Decision.Steps[min(1, len(was.Decision.Steps)):] {
			if site.reaches(sosURN) && !site.tries(sosURN, step.Trunk) {
				warnings = append(warnings, site.Calls()+" no longer fall back to trunk "+step.Trunk)
			}
		}
		if site.Elsewhere != "" && was.Elsewhere == "" && (site.Phones || was.reaches(sosURN)) {
			warnings = append(warnings, site.Calls()+" now leave by "+site.Elsewhere+", so the emergency services may see that site's location")
		}
	}
	if before.forRing && !a.forRing {
		warnings = append(warnings, "the ring's emergency calls no longer leave by the cluster; run 'bellwether check' at a PN")
	}
	return warnings
}

func (a Access) newSince(before Access) []Problem {
	return slices.DeleteFunc(slices.Clone(a.Problems), func(p Problem) bool {
		return slices.ContainsFunc(before.Problems, func(old Problem) bool { return old.Text == p.Text })
	})
}

// explains reports whether a problem says that a dial string does not get through at a site.
func (p Problem) explains(pn, dialled string) bool {
	return (p.PN == "" || p.PN == pn) && (p.Kind == NoRoute && p.numbers == nil || slices.Contains(p.numbers, dialled))
}

// site returns the access of a PN, which is zero for an unknown one.
func (a Access) site(pn string) SiteAccess {
	if i := slices.IndexFunc(a.Sites, func(s SiteAccess) bool { return s.PN == pn }); i >= 0 {
		return a.Sites[i]
	}
	return SiteAccess{}
}

// TrunksLost returns the trunks that a site's emergency calls no longer try, in their former order.
// It includes those that came before one by a national route, since a route for emergency calls
// would overtake them.
func (a Access) TrunksLost(before Access) (trunks []string) {
	for _, was := range before.Sites {
		for _, dialled := range was.Numbers {
			steps, passed := was.decisions[dialled].Steps, 0
			for i, step := range steps {
				if a.site(was.PN).tries(dialled, step.Trunk) {
					continue
				}
				for _, s := range steps[passed : i+1] {
					if (s.Trunk == step.Trunk || isGlobal(s.Route.Match)) && !slices.Contains(trunks, s.Trunk) {
						trunks = append(trunks, s.Trunk)
					}
				}
				passed = i + 1
			}
		}
	}
	return trunks
}

func (s SiteAccess) tries(dialled, trunk string) bool {
	return slices.ContainsFunc(s.decisions[dialled].Steps, func(step Step) bool { return step.Trunk == trunk })
}

// Stranded returns a TrunksDown for each site with phones of which each trunk for emergency calls is down.
func (a Access) Stranded(down func(trunk string) bool) (all []Problem) {
	for _, s := range a.Sites {
		var trunks []string
		for _, step := range s.Decision.Steps {
			trunks = append(trunks, step.Trunk)
		}
		if s.Phones && !s.Decision.Cluster && len(trunks) > 0 && !slices.ContainsFunc(trunks, func(t string) bool { return !down(t) }) {
			all = append(all, Problem{Kind: TrunksDown, PN: s.PN, Text: "each trunk for " + s.Calls() + " is down: " + strings.Join(trunks, ", "),
				Remedy: "'bellwether trunk list' shows the cause"})
		}
	}
	return all
}

// MayClash returns the public identities that have the digits of an emergency call.
func (n Network) MayClash(st *state.State, identities []string) (some []string) {
	c := call{st: st, country: countryOf(st), domain: n.Domain}
	candidates := map[string]bool{}
	for _, dialled := range slices.Concat(c.candidates(), n.Cluster) {
		candidates[dialled] = true
	}
	for _, identity := range identities {
		if u, err := sipmsg.ParseURI(identity); err == nil && candidates[userOf(u.AOR())] {
			some = append(some, identity)
		}
	}
	return some
}

// Clashes returns the warnings of a change that gives a user one of the identities of MayClash.
func (n Network) Clashes(st *state.State, identity string) []string {
	u, _ := sipmsg.ParseURI(identity)
	user := state.Subscriber{IMPI: u.AOR(), Identities: []state.Identity{{URI: u.AOR()}}}
	// The state refuses an identity that is taken, and then stays as it is.
	next, _ := st.Apply(st.Index(), []state.Command{{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{user}}}})
	forms := append(EmergencyNumbers(st), userOf(u.AOR()))
	return n.access(next, forms).Since(n.access(st, forms))
}
