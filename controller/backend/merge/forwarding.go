package merge

import (
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/reach"
)

// forwardingFlags are those of user set, in the order of state.MMTel.Targets.
var forwardingFlags = []string{"--forward", "--forward-busy", "--forward-no-answer", "--forward-unreachable", "--also-ring"}

// warnOfForwardings names the outside targets of a user's services, but those that an update sets.
func (m *Import) warnOfForwardings(plan *state.State, user api.NewSubscriber, change *api.ServicesChange) {
	services, _ := plan.MMTel(user.IMPI)
	if change == nil {
		change = new(api.ServicesChange)
	}
	given := []*string{change.Forward, change.ForwardBusy, change.ForwardNoAnswer, change.ForwardUnreachable, change.AlsoRing}
	var numbers, flags []string
	for i, target := range services.Targets() {
		if target == "" || given[i] != nil {
			continue
		}
		if (reach.Call{State: plan, Domain: m.domain}).Resolve(user.Identities[0].URI, target).Kind == reach.Outside {
			numbers = append(numbers, string(target))
			flags = append(flags, forwardingFlags[i]+" "+api.TargetOff)
		}
	}
	if len(numbers) == 0 {
		return
	}
	name := strings.TrimSuffix(user.IMPI, "@"+m.domain)
	m.Result.Warnings.Add(api.OutsideForwarding, user.Line,
		"calls to %s are forwarded to %s, also with a new password; if the user has not set that, run 'bellwether user set %s %s'",
		name, strings.Join(numbers, " and "), api.ShellQuote(name), strings.Join(flags, " "))
}
