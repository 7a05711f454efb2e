// Package dialplan decides where a call goes that leaves or enters by a trunk: it reads
// the number by the cluster's country, checks the caller's class, and orders the routes.
//
// It is pure, and does not know whether a trunk is up.
//
// Invariants: no class or blocking route stops an emergency call. A call goes from trunk
// to trunk only by a route that names its source. Failure mode: a number whose cost is
// unknown needs the highest class.
package dialplan

import (
	"cmp"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"time"

	"bellwether/controller/state"
)

// MaxSteps is the most steps of a decision.
const MaxSteps = 8

// Step is one attempt. Exactly one of Trunk, Users and Mailbox is set.
type Step struct {
	Trunk    string
	Number   string // user part for the trunk, escaped for a URI
	Domain   string // host of the Request-URI, for a route by domain
	CallerID string // in the trunk's format; "": none

	Users   []string // canonical identities that ring together
	Mailbox string   // identity whose mailbox answers at once

	Ring  time.Duration // until the next step; 0: no limit
	Route *state.Route  // that gave the step
}

// Decision is what happens to a call. Exactly one of Local, Status and Steps is set.
type Decision struct {
	Local  string // the Request-URI to route in the cluster; only from Outgoing
	Status int    // of a refusal
	Reason string
	Steps  []Step

	Number string // called: +E.164, or the digits of an extension, short or emergency number
	Caller string // calling, likewise; only from Incoming; "": anonymous or unusable

	Emergency, International bool
	HelpLine                 bool
	Cluster                  bool // in a ring: the dial plan of the cluster beside it follows Steps

	Class  string // of the caller, if a route to a trunk matched
	Needs  string // the class that the first step needs, or else the refused route
	Tariff Tariff // of the number on that route
}

// The reason phrases of refusals.
const (
	ReasonClass      = "Call Not Allowed"
	ReasonBlocked    = "Number Blocked"
	ReasonNoRoute    = "No Route"
	ReasonIncomplete = "Address Incomplete"
)

// call is a decision in the making.
type call struct {
	Decision
	st      *state.State
	country *country
	domain  string
	id      string           // Call-ID
	user    state.Subscriber // the caller of an outgoing call
	service bool             // a service number is called
	limit   int              // of steps; 0: MaxSteps

	emergencyID string // of an emergency call: the user's own caller id for those, if any
}

// Class returns the class of a user or trunk, given its own setting, which may be empty.
func Class(st *state.State, own string) string {
	cluster, _ := st.Setting(state.ClassSetting)
	return cmp.Or(own, cluster, state.ClassNational)
}

// follow adds the steps of each list of routes, up to a blocking route.
func (c *call) follow(lists [][]*state.Route, called number) {
	var found *state.Route // the first that has found its user
	deadAfter := 0         // the number of steps before the last overflow that is dead
	for _, routes := range lists {
		for _, r := range c.ownFirst(shuffle(routes, c.id)) {
			switch {
			case found != nil && !overflows(found, r):
			case found != nil && isDead(c.st, r):
				deadAfter = len(c.Steps)
			case r.Block:
				c.Status, c.Reason = 403, cmp.Or(c.Reason, ReasonBlocked)
				return
			case r.Trunk != "":
				// A shorter prefix must not undo the class that a route demands.
				if !c.toTrunk(r, called) && r.Class != "" {
					return
				}
			default:
				if c.toUsers(r, called.text) {
					found = cmp.Or(found, r)
				}
			}
		}
	}
	if last := len(c.Steps) - 1; last >= 0 && deadAfter == len(c.Steps) && len(c.Steps[last].Users) == 1 {
		c.Steps[last].Ring = 0 // it would only cut the user's mailbox off
	}
}

// toTrunk adds the step of a route, or reports that a block or the caller's class forbids the route.
func (c *call) toTrunk(r *state.Route, called number) (allowed bool) {
	sent := c.sent(r, called)
	needs := sent.tariff.class()
	if r.Class != "" && sent.tariff != PremiumRate {
		needs = r.Class
	}
	switch direct := c.directRoute(r, called, sent); {
	case direct == nil:
	case direct.Block:
		c.Status, c.Reason = 403, ReasonBlocked
		return false
	case slices.Index(state.Classes, direct.Class) > slices.Index(state.Classes, needs):
		needs = direct.Class
	}
	if len(c.Steps) == 0 {
		c.Needs, c.Tariff = needs, sent.tariff
	}
	if slices.Index(state.Classes, c.Class) < slices.Index(state.Classes, needs) {
		c.Status, c.Reason = 403, ReasonClass
		return false
	}
	c.International = c.International || sent.abroad || sent.tariff == Unknown && r.Class == ""
	c.addTrunk(r, sent.text)
	return true
}

func (c *call) addTrunk(r *state.Route, number string) {
	t, _ := c.st.Trunk(r.Trunk)
	step := Step{Trunk: t.Name, Number: c.country.format(number, t.Format), CallerID: c.country.format(c.callerID(t), t.Format)}
	if own := c.extension(); own != "" && c.reachesExtension(r, number) {
		step.CallerID = own
	}
	if r.Match[0] == '@' {
		step.Domain = r.Match[1:]
	}
	c.add(r, step)
}

func (c *call) add(r *state.Route, step Step) {
	repeated := slices.ContainsFunc(c.Steps, func(s Step) bool {
		return s.Trunk == step.Trunk && s.Number == step.Number && s.Mailbox == step.Mailbox && slices.Equal(s.Users, step.Users)
	})
	if !repeated && len(c.Steps) < cmp.Or(c.limit, MaxSteps) {
		step.Route, step.Ring = r, time.Duration(r.RingSeconds)*time.Second
		c.Steps = append(c.Steps, step)
	}
}

func (c *call) decide() Decision {
	if len(c.Steps) > 0 {
		c.Status, c.Reason = 0, ""
	} else if c.Status == 0 {
		c.Status, c.Reason = 404, ReasonNoRoute
	}
	return c.Decision
}

// shuffle orders routes of equal priority by weight, as RFC 2782 does. The Call-ID is the
// seed, so a standby that resumes the call finds the same order.
func shuffle(routes []*state.Route, callID string) []*state.Route {
	if len(routes) < 2 {
		return routes
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(callID))
	random := rand.NewPCG(h.Sum64(), 0)
	routes = slices.Clone(routes)
	for i := range routes {
		var total uint64
		chosen := i
		for j := i; j < len(routes) && routes[j].Priority == routes[i].Priority; j++ {
			weight := uint64(max(routes[j].Weight, 1))
			if total += weight; random.Uint64()%total < weight {
				chosen = j
			}
		}
		routes[i], routes[chosen] = routes[chosen], routes[i]
	}
	return routes
}
