package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// ServiceText is a service that is set, in words.
type ServiceText struct {
	Name, Value string
	Broken      bool // its target has a problem
}

// Texts describes the services that are set.
func (u UserServices) Texts() (all []ServiceText) {
	add := func(set bool, name, value string) {
		if set {
			all = append(all, ServiceText{Name: name, Value: value})
		}
	}
	target := func(name, when string, t CallTarget) {
		if t.To != "" {
			all = append(all, ServiceText{name, when + t.String(), t.Problem != ""})
		}
	}
	target("Forward", "always to ", u.Forward)
	target("Forward", "when busy to ", u.ForwardBusy)
	target("Forward", "on no answer to ", u.ForwardNoAnswer)
	target("Forward", "when unreachable to ", u.ForwardUnreachable)
	target("Also ring", "", u.AlsoRing)
	add(u.RingSeconds > 0, "Ring", fmt.Sprintf("for %ds", u.RingSeconds))
	add(u.DoNotDisturb, "Refuse", "all calls (do not disturb)")
	add(u.Withhold, "Withhold", "the own number")
	add(len(u.Blocked) > 0, "Block", strings.Join(u.Blocked, ", "))
	add(u.BlockAnonymous, "Block", "anonymous callers")
	add(u.NoCallWaiting, "Refuse", "a second call (call waiting is off)")
	add(u.PickupGroup != "", "Pick up", "in the group "+u.PickupGroup)
	return all
}

// LocationTexts describes the emergency caller id and the networks, if they are set.
func (c Caller) LocationTexts() (all []ServiceText) {
	if c.EmergencyCallerID != "" {
		all = append(all, ServiceText{Name: "Emergency id", Value: c.EmergencyCallerID})
	}
	if len(c.Networks) > 0 {
		all = append(all, ServiceText{Name: "Networks", Value: strings.Join(c.Networks, ", ")})
	}
	return all
}

// String describes the services in one line.
func (u UserServices) String() string {
	var parts []string
	for _, t := range u.Texts() {
		parts = append(parts, strings.ToLower(t.Name)+" "+t.Value)
	}
	return cmp.Or(strings.Join(parts, "; "), "no services")
}

// MemberList names the members, with their problems.
func (g RingGroup) MemberList() string {
	names := make([]string, len(g.Members))
	for i, m := range g.Members {
		names[i] = m.String()
	}
	return strings.Join(names, ", ")
}

// Ringing says how the members ring.
func (g RingGroup) Ringing() string {
	if g.Strategy == Linear {
		return fmt.Sprintf("in turn, %ds each", g.RingSeconds)
	}
	return fmt.Sprintf("together for %ds", g.RingSeconds)
}

// String describes the group in one line.
func (g RingGroup) String() string {
	return strings.TrimSuffix(g.MemberList()+" "+g.Ringing()+", then "+g.Overflow.String(), ", then ")
}

// String says whether the room has a PIN.
func (r Room) String() string {
	if r.HasPIN {
		return "asks for a PIN"
	}
	return "has no PIN"
}

// State is "open", "closed", or "night" while the night switch is on.
func (h OpeningHours) State() string {
	switch {
	case h.Night:
		return "night"
	case h.Open:
		return "open"
	}
	return "closed"
}

// Schedule describes when the number is open.
func (h OpeningHours) Schedule() string {
	parts := []string{cmp.Or(h.Hours, "always"), h.Timezone}
	if h.ClosedDays != "" {
		parts = append(parts, "not on "+h.ClosedDays)
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ", ")
}

// NightUsers says whose phones may set the night switch.
func (h OpeningHours) NightUsers() string { return strings.Join(h.NightBy, ", ") }

// String describes the hours in one line.
func (h OpeningHours) String() string {
	now := h.State() + " now"
	if h.Night {
		now = "closed by the night switch"
	}
	return fmt.Sprintf("%s; open %s; when closed, calls go to %s", now, h.Schedule(), h.Closed)
}
