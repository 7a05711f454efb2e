package view

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/api"
)

// CausesFirst orders the alarms from which others follow before those others.
func CausesFirst(a, b api.Alarm) int {
	rank := func(a api.Alarm) int {
		code, _, _ := strings.Cut(a.Code, ":")
		return slices.Index([]string{"node_down", "no_quorum"}, code)
	}
	return cmp.Compare(rank(b), rank(a))
}
