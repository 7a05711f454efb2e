package trunking

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
)

// The problems of a target that have an advice of their own.
const (
	noSuchTarget = reach.Gone
	noMailbox    = "has no mailbox"
	needsClass   = "needs the class "
)

func (a *Admin) call() reach.Call {
	return reach.Call{State: a.State, Domain: a.Home.Domain, Now: time.Now()}
}

// identityOf returns the identity of a user part, whether or not it exists.
func (a *Admin) identityOf(user string) string {
	return cmp.Or(dialplan.Identity(a.State, a.Home.Domain, user), "sip:"+user+"@"+a.Home.Domain)
}

// userText returns the user part of an existing identity, or else a text without the home domain.
func (a *Admin) userText(text string) (user string, exists bool) {
	text = strings.TrimSpace(text)
	if identity, err := a.Identity(text); err == nil && dialplan.Exists(a.State, identity) {
		if user := dialplan.UserOf(identity); a.sameParty(a.identityOf(user), identity) {
			return user, true
		}
	}
	return strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(text, "tel:"), "sip:"), "@"+a.Home.Domain), false
}

// userPart returns what a phone would dial for a user or a number, to find what is stored.
func (a *Admin) userPart(text string) string {
	user, exists := a.userText(text)
	if exists {
		return user
	}
	return dialplan.Ungrouped(user)
}

// readNumber returns the stored form of a user or a number as an operator writes it. stored is what the field has now.
func (a *Admin) readNumber(text string, stored ...string) (string, error) {
	user, exists := a.userText(text)
	if exists {
		return user, nil
	}
	number, err := dialplan.ParseTarget(a.State, a.Home.Domain, user)
	if err := a.Rule.Check(err, stored...); err != nil {
		return user, apiError(err)
	}
	return number, nil
}

// number is readNumber for finding what is stored. A text that it refuses finds nothing.
func (a *Admin) number(text string) string {
	number, _ := a.readNumber(text)
	return number
}

func isPublic(number string) bool { return strings.HasPrefix(number, "+") }

func (a *Admin) sameParty(first, second string) bool {
	impi, ok := a.State.PrivateIdentity(first)
	other, _ := a.State.PrivateIdentity(second)
	return first == second || ok && impi == other
}

// readTarget returns the stored form of a target of the identity owner, which replaces the one that is stored.
func (a *Admin) readTarget(owner, text string, stored state.Target) (state.Target, error) {
	text = strings.TrimSpace(text)
	word, user := text, ""
	if i := strings.IndexAny(text, ": "); i >= 0 { // a menu writes mailbox 21
		word, user = text[:i], text[i+1:]
	}
	switch {
	case text == "" || strings.EqualFold(text, api.TargetOff):
		return "", nil
	case strings.EqualFold(word, api.TargetMailbox):
		_, err := a.readNumber(user)
		return state.Target(state.MailboxPrefix + a.userPart(cmp.Or(user, owner))), err
	}
	number, err := a.readNumber(text, string(stored))
	return state.Target(number), err
}

// setTarget stores a target of the identity owner, unless text is nil.
func (a *Admin) setTarget(field *state.Target, owner string, text *string) error {
	if text == nil {
		return nil
	}
	if target, gone := a.goneTarget(owner, *text); gone {
		*field = target
		return nil
	}
	target, err := a.readTarget(owner, *text, *field)
	if err != nil {
		return err
	}
	*field = target
	if target == "" {
		return nil
	}
	a.name(*field)
	return a.checkTarget(owner, *field)
}

// name notes a target that the operator has given: it means its current holder, if it has one.
func (a *Admin) name(target state.Target) {
	if h, _ := a.call().HolderOf(string(target)); h != 0 {
		a.named = append(a.named, string(target))
	}
}

// goneTarget reports whether a text repeats an internal target of the identity owner that no longer
// exists, as the edit of a list does. That is not the outside number with the same digits.
func (a *Admin) goneTarget(owner, text string) (state.Target, bool) {
	target := state.Target(a.userPart(text))
	u, _ := a.State.MMTelOf(owner)
	e, _ := a.State.Extension(dialplan.UserOf(owner))
	return target, slices.Contains(slices.Concat(u.Targets(), e.Targets()), target) && a.call().Stored(owner, target).Refusal == reach.Gone
}

func (a *Admin) checkTarget(owner string, target state.Target) error {
	if err := target.Validate(); err != nil {
		return a.Refusal(err)
	}
	t := a.call().Resolve(owner, target)
	switch problem := a.problem(owner, a.call().Named(owner, target)); {
	case t.Kind != reach.Mailbox && (a.sameParty(t.URI, owner) || t.Name == dialplan.UserOf(owner)):
		return api.Errorf(api.Invalid, "%s cannot send its calls to itself", dialplan.UserOf(owner)).Advise("give another target")
	case problem == "":
		return nil
	case problem == noSuchTarget && t.Name == dialplan.UserOf(owner):
		return api.Errorf(api.NotFound, "%s has no mailbox yet", t.Name).Advise("store it without this target, run 'bellwether voicemail set " + t.Name + "', and then add the target")
	case problem == noSuchTarget:
		return api.Errorf(api.NotFound, "%s %s", t.Name, problem).Advise("give a user, a group, a room, an attendant, an outside number or mailbox:USER")
	case problem == noMailbox:
		return api.Errorf(api.NotFound, "%s %s", t.Name, problem).Advise("create one with 'bellwether voicemail set', or give another user's as mailbox:USER")
	case strings.HasPrefix(problem, needsClass):
		return api.Errorf(api.Invalid, "%s %s, and %s has %s", t.Name, problem, dialplan.UserOf(owner), t.Decision.Class).
			Advise("'bellwether caller set' changes a user's class; other numbers have that of the setting dial.class")
	default:
		return api.Errorf(api.Invalid, "%s %s", t.Name, problem).Advise("give another target")
	}
}

// problem says why no call of the identity owner reaches a target now, or is "".
func (a *Admin) problem(owner string, t reach.Target) string {
	switch reason := t.Decision.Reason; {
	case t.Refusal != "":
		return t.Refusal
	case t.Kind != reach.Mailbox && a.isEmergency(t.Name) && !dialplan.Exists(a.State, t.URI):
		return "is an emergency number"
	case a.call().Usable(t):
		return ""
	case t.Kind == reach.Mailbox && dialplan.Exists(a.State, t.URI):
		return noMailbox
	case t.Kind == reach.Mailbox:
		return noSuchTarget
	case a.ringDecision(owner, t.URI).Cluster:
		return ""
	case reason == dialplan.ReasonClass:
		return needsClass + t.Decision.Needs
	case reason == dialplan.ReasonBlocked:
		return "is blocked by a route"
	case reason == dialplan.ReasonIncomplete:
		return "has a wrong country code or length"
	case t.Kind == reach.Outside || isPublic(t.Name):
		return "has no route"
	}
	return noSuchTarget
}

// ringDecision is zero in a cluster.
func (a *Admin) ringDecision(caller, uri string) (d dialplan.Decision) {
	if a.Ring != nil {
		d, _ = a.Ring.Decide(a.State, a.Ring.Sites, caller, uri)
	}
	return d
}

func (a *Admin) isEmergency(user string) bool {
	uri := a.identityOf(user)
	return slices.Contains(a.EmergencyNumbers, user) || dialplan.IsEmergency(a.State, a.Home.Domain, uri) || a.ringDecision("", uri).Emergency
}

func (a *Admin) apiTarget(owner string, target state.Target) api.CallTarget {
	return a.shownTarget(a.call().Stored, owner, target)
}

func (a *Admin) shownTarget(resolve func(string, state.Target) reach.Target, owner string, target state.Target) api.CallTarget {
	if target == "" {
		return api.CallTarget{}
	}
	return api.CallTarget{To: string(target), Problem: a.problem(owner, resolve(owner, target))}
}

// hops returns the ways of a call to some identities that ring together.
func (a *Admin) hops(q api.RouteQuery, d dialplan.Decision, identities ...string) (all []api.RouteHop) {
	caller := d.Caller
	if q.FromTrunk == "" && q.From != "" {
		caller, _ = a.Identity(q.From) // decide has checked it
	}
	for _, identity := range identities {
		way, depth := a.explained(caller).Explain(identity), 0
		if len(identities) > 1 && len(way) > 0 {
			all, depth = append(all, api.RouteHop{When: "at once", Target: dialplan.UserOf(identity), What: "by the route"}), 1
		}
		for _, h := range way {
			all = append(all, api.RouteHop{Depth: depth + h.Depth, When: h.When, Target: h.Target, What: h.What})
		}
	}
	return all
}

// explained returns a call that knows the full mailboxes.
func (a *Admin) explained(caller string) reach.Call {
	c := a.call()
	c.Caller, c.FullMailboxes = caller, a.fullMailboxes()
	return c
}

// adviseGroup warns of a route that was probably meant as a ring group.
func adviseGroup(r *state.Route) []string {
	if len(r.Users) < 2 || r.From != "" || !r.Exact() || isPublic(r.Match) {
		return nil
	}
	members := make([]string, len(r.Users))
	for i, identity := range r.Users {
		members[i] = dialplan.UserOf(identity)
	}
	return []string{fmt.Sprintf("only calls from trunks take this route; for a number that phones can dial, run 'bellwether group set %s --members %s'",
		r.Match, strings.Join(members, ","))}
}

// assign changes a field unless value is nil.
func assign[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}
