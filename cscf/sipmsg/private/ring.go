package private

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// Diverted tells the caller's PN, in a response, the identity that has diverted the call last, and
// to which Request-URI.
type Diverted struct {
	By, Target string
}

// TakeDiverted removes from a response what it says, and returns that.
func TakeDiverted(m *sipmsg.Message) (d Diverted) {
	if value, ok := first(m, divertedHeader); ok {
		d.By, d.Target, _ = strings.Cut(value, " ")
		m.RemoveNamed(divertedHeader)
	}
	return d
}

// AddTo adds Bellwether-Diverted to a response.
func (d Diverted) AddTo(m *sipmsg.Message) { m.AddNamed(divertedHeader, d.By+" "+d.Target) }

// Transit is a request's way through the PNs that relay its media.
type Transit struct {
	Step   string // one word
	Passed int    // of the hubs
	Hubs   string // a list without spaces
}

// TransitOf reads a request.
func TransitOf(m *sipmsg.Message) Transit {
	value, ok := first(m, transitHeader)
	if !ok {
		return Transit{}
	}
	step, rest, _ := strings.Cut(value, " ")
	number, hubs, _ := strings.Cut(rest, " ")
	passed, err := strconv.ParseUint(number, 10, 8)
	if err != nil {
		return Transit{}
	}
	return Transit{step, int(passed), hubs}
}

// SetTransit replaces what a request says. The zero value removes it.
func SetTransit(m *sipmsg.Message, t Transit) {
	var value string
	if t.Step != "" {
		value = strings.TrimSpace(fmt.Sprint(t.Step, " ", t.Passed, " ", t.Hubs))
	}
	set(m, transitHeader, value)
}

// ClusterRouteOf returns the cluster's part of a dialog's route set, which a request carries through
// a ring.
func ClusterRouteOf(m *sipmsg.Message) []string { return slices.Collect(m.Named(routeHeader)) }

// AddClusterRoute adds such entries to a request.
func AddClusterRoute(m *sipmsg.Message, entries []string) {
	for _, entry := range entries {
		m.AddNamed(routeHeader, entry)
	}
}
