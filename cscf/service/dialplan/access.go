package dialplan

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/state"
)

const (
	// NoEmergencySetting names the phones that are meant to have no way to the emergency services:
	// AllSites, or PNs, separated by commas.
	NoEmergencySetting = "dial.no_emergency_calls"
	// AllSites is the value of NoEmergencySetting for a cluster, or for a whole ring.
	AllSites = "all"
	// HadTrunkSetting is stored before a trunk is removed. An operator neither sees nor sets it.
	HadTrunkSetting = "dial.had_trunk"

	sosURN = "urn:service:sos"
)

// Network is where phones dial: a cluster, which is one site, or a ring, of which each PN is one.
type Network struct {
	Domain string

	// The rest is zero for a cluster.
	Sites   Sites
	PNs     map[string]bool // whether each has phones
	Cluster []string        // the emergency numbers that the cluster beside the ring takes
	// Decide is Sites.Outgoing, followed by the cluster beside the ring.
	Decide func(st *state.State, at Sites, caller, requestURI string) (Decision, []Step)
}

// Access says whether, and by which numbers, phones reach the emergency services.
type Access struct {
	Sites    []SiteAccess // by PN
	Problems []Problem

	forRing bool // a cluster carries the emergency calls of the ring beside it
}

// SiteAccess is the way of one site's phones to the emergency services.
type SiteAccess struct {
	PN     string // "": the cluster
	Phones bool
	// Numbers are the dial strings that get through, the shortest first, and urn:service:sos.
	Numbers []string
	// Decision is that of urn:service:sos, for a user without an own number.
	Decision Decision
	// Elsewhere names the first step of Decision, if that is at another site.
	Elsewhere string

	decisions map[string]Decision // of Numbers
}

// ProblemKind classifies a Problem. The values are those of the admin API.
type ProblemKind string

// The kinds of problems.
const (
	NoRoute    ProblemKind = "no_route"     // no trunk carries some or all emergency numbers
	NoCountry  ProblemKind = "no_country"   // though some emergency calls get through
	NoCallerID ProblemKind = "no_caller_id" // the services cannot call back
	TrunksDown ProblemKind = "trunks_down"  // only from Access.Stranded
	Clash      ProblemKind = "clash"        // an extension has the digits of an emergency call
)

// Problem is something that an operator should fix.
type Problem struct {
	Kind         ProblemKind
	PN           string // "": every site
	Text, Remedy string

	numbers []string // that do not get through because of it; nil for NoRoute: none does
}

func (p Problem) String() string { return p.Text + "; " + p.Remedy }

const noCountryRemedy = "run 'bellwether settings set " + state.CountrySetting + " COUNTRY'"

// Access dials each emergency number at each site, also behind each prefix. Its time does not
// grow with the subscribers, and it reads a bounded number of routes.
func (n Network) Access(st *state.State) Access {
	c := call{st: st, country: countryOf(st), domain: n.Domain}
	return n.access(st, c.candidates())
}

// Routes is Access for the numbers without a prefix. That finds each NoRoute, in less time.
func (n Network) Routes(st *state.State) Access { return n.access(st, EmergencyNumbers(st)) }

func (n Network) access(st *state.State, candidates []string) (a Access) {
	c := call{st: st, country: countryOf(st), domain: n.Domain}
	read := map[string]sos{}
	for _, dialled := range slices.Concat(candidates, n.Cluster) {
		if s := c.sosDialled(dialled); s.number != "" || slices.Contains(n.Cluster, dialled) {
			read[dialled] = s
		}
	}
	forms := sorted(append(slices.Collect(maps.Keys(read)), sosURN))
	pns := n.PNs
	if n.Decide == nil {
		pns = map[string]bool{"": true}
	}
	numbers, holders := EmergencyNumbers(st), map[string]string{}
	for _, pn := range slices.Sorted(maps.Keys(pns)) {
		site := n.dial(st, pn, forms)
		site.Phones = pns[pn]
		a.Sites = append(a.Sites, site)
		var unrouted []string
		for _, dialled := range forms {
			switch holder := cmp.Or(read[dialled].holder, Identity(st, n.Domain, dialled)); {
			case site.reaches(dialled) || len(site.Numbers) == 0:
			case holder != "":
				holders[dialled] = holder
			case dialled == sosURN || slices.Contains(numbers, dialled):
				unrouted = append(unrouted, dialled)
			}
		}
		if site.Phones && expectsAccess(st, pn) {
			a.Problems = append(a.Problems, site.problems(c.country, unrouted, len(st.Trunks()) > 0)...)
		}
	}
	if c.country == noCountry && st.RouteCount() > 0 && expectsAccess(st, "") && len(a.Of(NoRoute)) == 0 {
		a.Problems = append(a.Problems, Problem{Kind: NoCountry, Remedy: noCountryRemedy,
			Text: "the dial plan has no country, so emergency numbers are unknown and every number is international"})
	}
	for _, dialled := range forms {
		if slices.ContainsFunc(a.Sites, func(s SiteAccess) bool { return s.reaches(dialled) }) {
			a.Problems = append(a.Problems, c.hidden(dialled, read[dialled])...)
		}
	}
	a.Problems = append(a.Problems, held(holders)...)
	_, a.forRing = RingUse(st)
	return a
}

// expectsAccess reports whether a site should have a way to the emergency services.
func expectsAccess(st *state.State, pn string) bool {
	_, hadTrunk := st.Setting(HadTrunkSetting)
	exempt, _ := st.Setting(NoEmergencySetting)
	return (hadTrunk || len(st.Trunks()) > 0) && exempt != AllSites && (pn == "" || !slices.Contains(strings.Split(exempt, ","), pn))
}

// dial decides a call to each dial string from a site.
func (n Network) dial(st *state.State, pn string, forms []string) SiteAccess {
	site := SiteAccess{PN: pn, decisions: map[string]Decision{}}
	n.Sites.Self = pn
	for _, dialled := range forms {
		uri := dialled
		if dialled != sosURN {
			uri = "sip:" + dialled + "@" + n.Domain
		}
		var d Decision
		if n.Decide == nil {
			d = Outgoing(st, n.Domain, "", uri, "")
		} else {
			d, _ = n.Decide(st, n.Sites, "", uri)
		}
		if d.Emergency && (len(d.Steps) > 0 || d.Cluster) {
			site.Numbers, site.decisions[dialled] = append(site.Numbers, dialled), d
		}
	}
	site.Decision = site.decisions[sosURN]
	if steps := site.Decision.Steps; len(steps) > 0 && !n.Sites.AtSite(steps[0].Trunk) {
		site.Elsewhere = "trunk " + steps[0].Trunk + " at PN " + n.Sites.Trunks[steps[0].Trunk].PN
	} else if len(steps) == 0 && site.Decision.Cluster {
		site.Elsewhere = "the cluster"
	}
	return site
}

func (s SiteAccess) reaches(dialled string) bool {
	_, ok := s.decisions[dialled]
	return ok
}

// Calls names the site's emergency calls, for a message.
func (s SiteAccess) Calls() string { return "emergency calls" + s.of() }

func (s SiteAccess) of() string {
	if s.PN == "" {
		return ""
	}
	return " of PN " + s.PN
}

// problems are those of the site's routes and trunks, given the numbers that no trunk carries.
func (s SiteAccess) problems(c *country, unrouted []string, hasTrunks bool) (all []Problem) {
	p := Problem{Kind: NoRoute, PN: s.PN, Text: "no trunk carries " + s.Calls(), Remedy: "run 'bellwether route add emergency --trunk NAME'", numbers: unrouted}
	if s.PN != "" {
		p.Remedy += " with a trunk of that PN, or 'bellwether trunk set NAME --share-emergency'"
	}
	if !hasTrunks {
		p.Remedy = "add one with 'bellwether trunk add NAME', then " + p.Remedy
	}
	switch {
	case len(s.Numbers) == 0 && c == noCountry:
		p.Text, p.Remedy = p.Text+": the dial plan has no country", noCountryRemedy
		return []Problem{p}
	case len(s.Numbers) == 0:
		return []Problem{p}
	case len(unrouted) > 0:
		p.Text += " to " + enumerate(unrouted)
		all = append(all, p)
	}
	if steps := s.Decision.Steps; len(steps) > 0 && steps[0].CallerID == "" {
		all = append(all, Problem{Kind: NoCallerID, PN: s.PN,
			Text:   fmt.Sprintf("%s over trunk %s may show no number to call back", s.Calls(), steps[0].Trunk),
			Remedy: "run 'bellwether trunk set " + steps[0].Trunk + " --number NUMBER'"})
	}
	return all
}

// hidden returns the clash, if any, of a dial string that reaches the emergency services.
func (c *call) hidden(dialled string, s sos) []Problem {
	switch {
	case s.only:
		return []Problem{{Kind: Clash, Text: "calls to " + dialled + " are emergency calls over " + s.via.Target(),
			Remedy: "if that is an extension, give the route " + s.via.Match + " --class internal"}}
	case Identity(c.st, c.domain, dialled) != "":
		return []Problem{{Kind: Clash, Text: "calls to " + dialled + " go to the emergency services, not to the user with that extension", Remedy: "renumber the user"}}
	}
	return nil
}

// held returns a clash for each holder of dial strings that would be emergency calls.
func held(holders map[string]string) (all []Problem) {
	kept := map[string][]string{}
	for dialled, holder := range holders {
		kept[holder] = append(kept[holder], dialled)
	}
	for _, holder := range slices.Sorted(maps.Keys(kept)) {
		numbers := sorted(kept[holder])
		all = append(all, Problem{Kind: Clash, numbers: numbers, Remedy: "renumber the extension, or tell the users",
			Text: "calls to " + strings.Join(numbers, ", ") + " go to " + holder + ", not to the emergency services"})
	}
	return all
}

// enumerate lists the first few numbers.
func enumerate(numbers []string) string {
	const most = 8
	if more := len(numbers) - most; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(numbers[:most], ", "), more)
	}
	return strings.Join(numbers, ", ")
}

// Of returns the problems of a kind.
func (a Access) Of(kind ProblemKind) []Problem {
	return slices.DeleteFunc(slices.Clone(a.Problems), func(p Problem) bool { return p.Kind != kind })
}

// parseExemptSites returns the value to store for NoEmergencySetting.
func parseExemptSites(value string) (string, error) {
	sites := strings.Fields(strings.ReplaceAll(strings.ToLower(value), ",", " "))
	for i, site := range sites {
		pn, err := netip.ParseAddrPort(site)
		if err == nil {
			sites[i] = pn.String()
		} else if site == AllSites {
			return AllSites, nil
		} else {
			return "", fmt.Errorf("%.40q is not a site; write %s, or PNs as 'bellwether pn list' shows them", site, AllSites)
		}
	}
	return strings.Join(sites, ","), nil
}
