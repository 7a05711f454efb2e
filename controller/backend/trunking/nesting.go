package trunking

import (
	"fmt"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
)

// groupAt returns the ring group that a member is, or an extension without a Group.
func (a *Admin) groupAt(member state.Target) (e state.Extension) {
	if t := a.call().Resolve("", member); t.Kind == reach.Internal && !dialplan.HasUser(a.State, t.URI) {
		e, _ = a.State.Extension(dialplan.UserOf(t.URI))
	}
	return e
}

// nestingProblem says which group in a member does not ring for a call that has passed some groups, or is "".
// A cycle is refused where it is set, but a route or the edits of two PNs can close one.
func (a *Admin) nestingProblem(member state.Target, passed ...string) string {
	e := a.groupAt(member)
	switch {
	case e.Group == nil:
		return ""
	case slices.Contains(passed, e.Number):
		return "leads back to group " + e.Number
	case len(passed) >= reach.MaxGroupDepth:
		return fmt.Sprintf("contains group %s, which is nested too deep to ring", e.Number)
	}
	for _, inner := range e.Group.Members {
		if problem := a.nestingProblem(inner, append(passed, e.Number)...); problem != "" {
			return problem
		}
	}
	return ""
}

// nestingWarnings returns the first few problems of a group, and of those that contain it.
func (a *Admin) nestingWarnings(number string) (all []string) {
	for e := range a.State.Extensions() {
		if e.Group == nil {
			continue
		}
		for _, member := range e.Group.Members {
			problem := a.nestingProblem(member, e.Number)
			if problem != "" && len(all) < maxWarnings && (e.Number == number || a.leadsTo(member, number, map[string]bool{})) {
				all = append(all, fmt.Sprintf("in group %s, the member %s %s", e.Number, member, problem))
			}
		}
	}
	return all
}
