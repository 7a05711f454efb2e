package monitor

import (
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// maxNumberAlarms is how many public numbers have an alarm of their own.
const maxNumberAlarms = 10

// NumberAlarms has an alarm for each of the first public numbers that lead nowhere, and one for the rest.
func NumberAlarms(r api.NumberReport) (out []api.Alarm) {
	for _, d := range r.DeadEnds[:min(len(r.DeadEnds), maxNumberAlarms)] {
		a := alarm.NumberUnreachable.Alarm(d.Number, "", d.Text())
		a.WhatToDo = d.WhatToDo
		out = append(out, a)
	}
	if more := len(r.DeadEnds) + r.More - len(out); more > 0 {
		out = append(out, alarm.NumberUnreachable.Alarm("", "", fmt.Sprintf("calls to further numbers reach nobody (%d)", more)))
	}
	return out
}

// FullMailboxes returns the identities of those that some alarms name.
func FullMailboxes(alarms []api.Alarm) (identities []string) {
	for _, a := range alarms {
		if name, ok := strings.CutPrefix(a.Code, alarm.MailboxFull.Code+":"); ok {
			identities = append(identities, "sip:"+name)
		}
	}
	return identities
}
