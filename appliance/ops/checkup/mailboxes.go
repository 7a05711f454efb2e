package checkup

import (
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// mailboxes reports those that turn callers away or soon will, and messages that nobody hears.
func mailboxes(s api.Status) (all []Finding) {
	for _, a := range s.Alarms {
		if d, _ := alarm.Find(a.Code); slices.Contains(alarm.Mailboxes, d) {
			all = append(all, Finding{"voicemail", Warning, a.Text, a.WhatToDo})
		}
	}
	return all
}
