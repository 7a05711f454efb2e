package webcall

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
)

// target is an agent group as a visitor gets it at one time.
type target struct {
	state.AgentGroup
	cluster, hunts bool // as in call.Params
	closed         bool
	opens          time.Time // if closed; zero: never, or not known
}

// targetOf completes a group whose one agent is a number of the cluster with members or hours. The
// group then follows those hours. Unless it has a voicemail of its own, it leaves the hunt to the
// number, and takes the mailbox at which that ends.
func (c Config) targetOf(st *state.State, g state.AgentGroup, now time.Time) target {
	t := target{AgentGroup: g}
	t.opens, t.closed = closedUntil(g, now)
	foreign := func(uri string) bool { return uri != "" && c.ownIdentity(st, uri) == "" }
	if t.cluster = !foreign(g.Voicemail) && !slices.ContainsFunc(g.Agents, foreign); !t.cluster || len(g.Agents) != 1 {
		return t
	}
	identity := c.ownIdentity(st, g.Agents[0])
	number, ok := st.Extension(dialplan.UserOf(identity))
	if !ok {
		return t
	}
	reachable := dialPlanOf(st).ReachabilityOf(identity)
	if h := number.Hours; !t.closed && !reachable.Rings && reach.IsClosed(h, now) {
		if t.closed, t.opens = true, (time.Time{}); !h.Night {
			t.opens, _ = closedUntil(state.AgentGroup{Hours: h.Week, Timezone: h.Timezone, ClosedDays: h.ClosedDays}, now)
		}
	}
	if t.hunts = g.Voicemail == ""; t.hunts {
		t.Voicemail, t.RingSeconds = reachable.Mailbox, g.WaitSeconds
	}
	return t
}
