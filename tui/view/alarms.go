package view

import (
	"cmp"
	"slices"
	"strconv"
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

// Headline is the text of a cause, with the number of its consequences.
func Headline(r api.RootCause) string {
	if n := len(r.Consequences); n > 0 {
		return r.Text + " (+" + strconv.Itoa(n) + ")"
	}
	return r.Text
}
