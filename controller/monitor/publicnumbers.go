package monitor

import (
	"fmt"
	"time"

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

// FullMailboxes returns their identities, by the last report of the voicemail worker.
func (mon *Monitor) FullMailboxes(now time.Time) []string {
	mon.voicemail.mu.Lock()
	defer mon.voicemail.mu.Unlock()
	if now.Sub(mon.voicemail.at) >= storageFor {
		return nil
	}
	return mon.voicemail.last.FullMailboxes
}
