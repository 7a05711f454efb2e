package reach

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// The incoming routes of a number are shorthand for a ring group with its overflows. The IBCF, which
// knows the trunk, finds them, and names them in the last Route of its INVITE to that number.

const stepsParam = "steps"

// StepsParams returns the URI parameter of that Route, for steps to users and mailboxes.
func StepsParams(steps []dialplan.Step) sipmsg.Params {
	lines := make([]string, len(steps))
	for i, s := range steps {
		lines[i] = strings.Join(append([]string{s.Ring.String(), s.Mailbox}, s.Users...), " ")
	}
	return sipmsg.Params(";" + stepsParam + "=" + url.QueryEscape(strings.Join(lines, "\n")))
}

// StepsOf reads them from an INVITE of the IBCF; none if it is for one target.
func StepsOf(m *sipmsg.Message) (steps []dialplan.Step) {
	for route := range m.Elements(sipmsg.Route) {
		_, escaped, _ := strings.Cut(strings.TrimSuffix(route, ">"), ";"+stepsParam+"=")
		text, _ := url.QueryUnescape(escaped)
		for line := range strings.SplitSeq(text, "\n") {
			if fields := strings.Split(line, " "); len(fields) >= 2 {
				ring, _ := time.ParseDuration(fields[0])
				steps = append(steps, dialplan.Step{Ring: ring, Mailbox: fields[1], Users: fields[2:]})
			}
		}
	}
	return steps
}

// RoutePlan returns the plan of a number whose routes have some steps to users and mailboxes.
func (c Call) RoutePlan(number string, steps []dialplan.Step) Plan {
	p := Plan{Identity: uriOf(number, c.Domain), Name: number, Status: 480}
	if dialplan.Exists(c.State, p.Identity) { // who has that number inside may be a member
		p.Identity = uriOf(number+";phone-context="+c.Domain, c.Domain)
	}
	for i, route := range steps {
		s := Step{Reason: Unconditional, Ring: route.Ring}
		if route.Mailbox != "" {
			s.Targets = []Target{{Name: dialplan.UserOf(route.Mailbox), Kind: Mailbox, URI: route.Mailbox}}
			p.Steps = append(p.Steps, s)
			continue
		}
		s.Members = len(route.Users) > 1 || i < len(steps)-1
		if len(route.Users) > 1 {
			s.Shown = number
		}
		for _, identity := range route.Users {
			t := c.resolveURI(p.Identity, identity)
			if t.Kind == Outside {
				t.Refusal = Gone
			}
			s.Targets = append(s.Targets, t)
		}
		c.addStep(&p, s)
	}
	return p
}

// routeGroupPlan is RoutePlan for a call from inside. Within another group it has no overflow.
func (c Call) routeGroupPlan(number string) Plan {
	steps := dialplan.GroupSteps(c.State, c.Domain, number)
	if c.Member {
		steps = slices.DeleteFunc(steps[:min(1, len(steps))], func(s dialplan.Step) bool { return s.Mailbox != "" })
	}
	return c.RoutePlan(number, steps)
}
