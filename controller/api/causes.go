package api

import (
	"cmp"
	"slices"
)

// RootCause is an alarm with those that follow from it. Where the cause is no alarm, such as
// maintenance, Code is empty.
type RootCause struct {
	Alarm
	Consequences []Alarm
}

// RootCauses groups alarms by their Cause. It keeps their order, but puts planned ones last.
func RootCauses(alarms []Alarm) []RootCause {
	var roots []RootCause
	for _, a := range alarms {
		if a.Cause == "" {
			roots = append(roots, RootCause{Alarm: a})
		}
	}
	for _, a := range alarms {
		if a.Cause == "" {
			continue
		}
		since := cmp.Or(a.CauseSince, a.Since)
		i := slices.IndexFunc(roots, func(r RootCause) bool { return r.Key == a.Cause })
		if i < 0 {
			i = len(roots)
			roots = append(roots, RootCause{Alarm: Alarm{
				Key: a.Cause, Text: a.CauseText, WhatToDo: a.CauseWhatToDo, Severity: "warning", Since: since, Planned: a.Planned, Suppressed: true,
			}})
		}
		r := &roots[i]
		if r.Consequences = append(r.Consequences, a); r.Code == "" && since.Before(r.Since) {
			r.Since = since
		}
	}
	planned := slices.DeleteFunc(slices.Clone(roots), func(r RootCause) bool { return !r.Planned })
	return append(slices.DeleteFunc(roots, func(r RootCause) bool { return r.Planned }), planned...)
}

// Level is the severity, or "planned".
func (a Alarm) Level() string {
	if a.Planned {
		return "planned"
	}
	return a.Severity
}
