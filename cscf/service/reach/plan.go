// Package reach takes a call from the number that it is for to whoever answers it: forwarding,
// ring groups, opening hours, rooms and a phone's redirection, for the S-CSCF and the PN alike.
//
// PlanFor, Explain and the feature codes are pure. A Hunt carries a Plan out. It knows no phone and
// no trunk: each of its branches returns to the proxy, which routes it as a call that the served
// user has dialled (TS 24.229 §5.4.3.3). So every target is reached by the dial plan, with that
// user's class and limits, and has its own services.
//
// Invariants: a call is diverted at most MaxDiversions times, by each identity once, and never
// to an emergency number or a feature code. A member's mailbox takes no call of a group. The target
// of a REFER or a 3xx is within its author's class; see Judge.
//
// Failure modes: a target that is gone, forbidden or part of a loop counts as a refusal, and the
// next step follows. After the last one the caller gets 486 or 480.
package reach

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/hours"
)

const (
	// MaxDiversions is the usual limit of TS 24.604 §4.5.2.6.1.
	MaxDiversions = 5
	// MaxGroupDepth is how many groups within each other ring.
	MaxGroupDepth = 2
	// forwardRingTime is how long the target of a forwarding rings before the user's mailbox answers.
	forwardRingTime = time.Minute
)

// Reason is that of a Diversion header (RFC 5806 §4).
type Reason string

// The reasons.
const (
	Unconditional Reason = "unconditional"
	UserBusy      Reason = "user-busy"
	NoAnswer      Reason = "no-answer"
	Unavailable   Reason = "unavailable"
	DoNotDisturb  Reason = "do-not-disturb"
	TimeOfDay     Reason = "time-of-day"
	Deflection    Reason = "deflection"
	FollowMe      Reason = "follow-me"
)

// Step is what rings at one time.
type Step struct {
	On      service.Event // the step is taken only after this; 0: after any
	Phones  bool          // of the served user
	Targets []Target
	Members bool // the targets may not hand the call to a mailbox
	Reason  Reason
	Shown   string        // the name that their phones show before the caller's
	Ring    time.Duration // 0: until they refuse
}

func (s Step) follows(e service.Event) bool { return s.On == 0 || s.On == e }

func (s Step) rings() bool {
	return s.Phones || slices.ContainsFunc(s.Targets, func(t Target) bool { return t.Refusal == "" })
}

// Plan is the way of a call to one identity.
type Plan struct {
	Identity string // that is served
	Name     string // of a group
	Steps    []Step
	Event    service.Event // that holds before the first step
	Status   int           // refuses the call if there is no step
	Transfer bool          // the transferor is told the refusal of the target
}

// Call is what a Plan depends on beside its identity.
type Call struct {
	State  *state.State
	Domain string
	Now    time.Time
	// ClosedIf, if not nil, takes the place of Now and the night switch for a number that has hours.
	ClosedIf func(state.Extension) bool

	EmergencyNumbers []string // of the configuration, beside those of the dial plan
	FullMailboxes    []string // by identity; only Explain reads them

	Caller     string   // canonical identity
	Transferor string   // the user who has sent the caller here
	Anonymous  bool     // the caller withholds it
	Diverters  []string // the identities of the home network that have diverted the call, one for each diversion
	Groups     []string // those of them that are ring groups and ring their members, the last one first
	Route      string   // the one of them that is a number whose routes ring
	Member     bool     // the callee is one of several, and others take the call if it does not
	OnePhone   bool     // the call is for one dialog or phone
	Callback   bool     // of the emergency services, which no phone may deflect
}

// Applies reports whether an identity may have a Plan. It is the check that every call pays for.
func Applies(st *state.State, identity string) bool {
	if _, ok := st.MMTelOf(identity); ok || !st.HasExtensions() {
		return ok || needsNoRecord(st, identity)
	}
	_, ok := st.Extension(dialplan.UserOf(identity))
	return ok || needsNoRecord(st, identity)
}

// needsNoRecord reports whether an identity has a Plan without services or an extension.
func needsNoRecord(st *state.State, identity string) bool {
	return DialledMailbox(st, identity) != "" || dialplan.IsRouteGroup(st, identity)
}

// WithoutUser reports whether the calls for an identity go their way now without a subscriber.
func WithoutUser(st *state.State, identity string, now time.Time) bool {
	if without := needsNoRecord(st, identity); without || !st.HasExtensions() {
		return without
	}
	e, _ := st.Extension(dialplan.UserOf(identity))
	return (e.Answers() || IsClosed(e.Hours, now)) && !dialplan.HasUser(st, identity)
}

// IsClosed reports whether a time is outside some opening hours, which may be nil.
func IsClosed(h *state.OpeningHours, now time.Time) bool {
	if h == nil || h.Night {
		return h != nil
	}
	s, err := hours.Parse(h.Week, h.Timezone, h.ClosedDays)
	return err == nil && !s.Open(now)
}

// Closed replaces the routes of a call from a trunk while its number is closed.
func Closed(st *state.State, domain string, d dialplan.Decision, now time.Time) dialplan.Decision {
	return Call{State: st, Domain: domain, Now: now}.ApplyHours(d)
}

// ApplyHours is the function Closed for this call.
func (c Call) ApplyHours(d dialplan.Decision) dialplan.Decision {
	if e, _ := c.State.Extension(d.Number); len(d.Steps) > 0 && !d.Emergency && c.isClosed(e) {
		d.Steps = []dialplan.Step{{Users: []string{uriOf(e.Number, c.Domain)}, Route: d.Steps[0].Route}}
	}
	return d
}

func (c Call) isClosed(e state.Extension) bool {
	if c.ClosedIf != nil && e.Hours != nil {
		return c.ClosedIf(e)
	}
	return IsClosed(e.Hours, c.Now)
}

// PlanFor returns the plan of a canonical identity; false if the call is left to its phones and its mailbox.
func (c Call) PlanFor(identity string) (Plan, bool) {
	e, _ := c.State.Extension(dialplan.UserOf(identity))
	box := DialledMailbox(c.State, identity)
	u, _ := c.State.MMTelOf(c.calledUser(identity, box))
	p := Plan{Identity: identity, Status: 480}
	switch {
	case u.BlockAnonymous && c.Anonymous:
		p.Status = 433 // RFC 5079
	case !c.Anonymous && c.blocked(u.Blocked):
		p.Status = 603 // TS 24.611 §4.5.2.6.1
	case box != "":
		c.divert(&p, Step{Reason: Unconditional}, box)
	case c.OnePhone && !e.Answers():
		return p, false
	case c.isClosed(e):
		if !c.Member {
			c.divert(&p, Step{Reason: TimeOfDay}, e.Hours.Closed)
			c.endAtMailbox(&p)
		}
	case dialplan.IsRouteGroup(c.State, identity):
		return c.routeGroupPlan(dialplan.UserOf(identity)), true
	case !e.Answers() || dialplan.HasUser(c.State, identity):
		return c.userPlan(p, u)
	case e.Room != nil && !c.Member:
		p.Steps = []Step{{Targets: []Target{{Name: e.Number, Kind: Room, URI: service.RoomURI(c.Domain, e.Number)}}}}
	case e.Group != nil:
		c.groupPlan(&p, e)
	}
	return p, true
}

// blocked reports whether any identity of the caller is on a list.
func (c Call) blocked(patterns []string) bool {
	sub, _ := c.State.SubscriptionByIdentity(c.Caller)
	return blocks(patterns, dialplan.UserOf(c.Caller)) ||
		slices.ContainsFunc(sub.Identities, func(id state.Identity) bool {
			return blocks(patterns, dialplan.UserOf(id.URI)) || blocks(patterns, home.WithPlus(id.URI))
		})
}

func blocks(patterns []string, caller string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, open := strings.CutSuffix(pattern, "*")
		return pattern == caller || open && strings.HasPrefix(caller, prefix)
	})
}

func (c Call) userPlan(p Plan, u state.MMTel) (Plan, bool) {
	if c.Member {
		u.ForwardBusy, u.ForwardNoAnswer, u.ForwardUnreachable = "", "", ""
	}
	switch {
	case u.ForwardAlways != "" && !c.comesFrom(c.Stored(p.Identity, u.ForwardAlways)): // who takes the calls can put one through
		c.divert(&p, Step{Reason: Unconditional}, u.ForwardAlways)
	case u.DoNotDisturb:
		p.Event = service.Busy
		c.divert(&p, Step{Reason: DoNotDisturb}, u.ForwardBusy)
	case cmp.Or(u.ForwardBusy, u.ForwardNoAnswer, u.ForwardUnreachable, u.AlsoRing) == "" && u.RingSeconds == 0 && !u.NoCallWaiting:
		return p, false
	default:
		first := Step{Phones: true, Members: true, Reason: FollowMe}
		if _, box := hss.ServicesOf(c.State, p.Identity); !c.Member && (box.Mailbox() || u.ForwardNoAnswer != "") {
			first.Ring = seconds(cmp.Or(u.RingSeconds, box.RingSeconds, state.DefaultRingSeconds))
		}
		c.divert(&p, first, u.AlsoRing)
		c.divert(&p, Step{On: service.Busy, Reason: UserBusy}, u.ForwardBusy)
		c.divert(&p, Step{On: service.NoAnswer, Reason: NoAnswer}, u.ForwardNoAnswer)
		c.divert(&p, Step{On: service.Unreachable, Reason: Unavailable}, cmp.Or(u.ForwardUnreachable, u.ForwardNoAnswer))
	}
	c.endAtMailbox(&p)
	return p, true
}

func (c Call) groupPlan(p *Plan, e state.Extension) {
	if c.Member && len(c.Groups) >= MaxGroupDepth {
		return
	}
	g, together := e.Group, 1
	if g.Strategy == state.RingAll {
		together = len(g.Members)
	}
	p.Name = cmp.Or(e.Name, e.Number)
	for members := range slices.Chunk(g.Members, together) {
		c.divert(p, Step{Members: true, Reason: Unconditional, Shown: p.Name, Ring: seconds(g.RingSeconds)}, members...)
	}
	if !c.Member {
		c.divert(p, Step{Reason: NoAnswer}, g.Overflow)
	}
}

// deflection is the plan of a user whose phone has sent the call to a target.
func (c Call) deflection(identity string, to state.Target) Plan {
	p := Plan{Identity: identity, Status: 480}
	if !c.Callback {
		c.divert(&p, Step{Reason: Deflection}, to)
		c.endAtMailbox(&p)
	}
	return p
}

// divert adds a step with some targets, unless it would have nothing to ring.
func (c Call) divert(p *Plan, s Step, targets ...state.Target) {
	resolve := c.Stored
	switch s.Reason {
	case Deflection: // a phone has just named it
		resolve = c.Resolve
	case TimeOfDay:
		resolve = c.Closed
	}
	for _, name := range targets {
		if name != "" {
			s.Targets = append(s.Targets, resolve(p.Identity, name))
		}
	}
	c.addStep(p, s)
}

// addStep is divert for a step that has its targets.
func (c Call) addStep(p *Plan, s Step) {
	for i, t := range s.Targets {
		switch {
		case t.Refusal != "":
		case t.Kind == Mailbox && c.Member:
			t.Refusal = "a mailbox takes no call of a group"
		case t.Kind == Mailbox:
		case s.Members && c.isCaller(t):
			t.Refusal = "is the caller"
		case t.URI == p.Identity || slices.Contains(c.Diverters, t.URI) || slices.Contains(c.Diverters, p.Identity):
			t.Refusal = "would be a loop"
		case len(c.Diverters) >= MaxDiversions:
			t.Refusal = "too many diversions"
		}
		s.Targets[i] = t
	}
	if s.Phones || len(s.Targets) > 0 {
		p.Steps = append(p.Steps, s)
	}
}

// endAtMailbox lets the served user's mailbox take what no step has.
func (c Call) endAtMailbox(p *Plan) {
	mailbox := hss.MailboxOf(c.State, p.Identity)
	if mailbox == "" || c.Member {
		return
	}
	for i := range p.Steps {
		p.Steps[i].Ring = cmp.Or(p.Steps[i].Ring, forwardRingTime)
	}
	p.Steps = append(p.Steps, Step{Targets: []Target{{Name: dialplan.UserOf(mailbox), Kind: Mailbox, URI: mailbox}}})
}

func (c Call) isCaller(t Target) bool {
	if t.Kind == Outside {
		return t.Decision.Number == dialplan.UserOf(c.Caller)
	}
	return t.Kind == Internal && c.sameUser(t.URI, c.Caller)
}

// comesFrom reports whether a target is the caller, or has transferred the call.
func (c Call) comesFrom(t Target) bool {
	return t.Refusal != Lapsed && (c.isCaller(t) || t.Kind == Internal && c.sameUser(t.URI, c.Transferor))
}

func (c Call) sameUser(a, b string) bool {
	first, ok := c.State.PrivateIdentity(a)
	second, _ := c.State.PrivateIdentity(b)
	return ok && first == second
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }
