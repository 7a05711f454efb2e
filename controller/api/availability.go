package api

import "time"

// The availabilities of an agent group.
const (
	GroupAvailable = "available" // an agent would be called
	GroupBusy      = "busy"      // the visitor would queue
	GroupAway      = "away"      // no agent would get the call
	GroupClosed    = "closed"    // outside the opening hours
)

// GroupAvailability is what visitors see of an agent group before they call.
type GroupAvailability struct {
	Name         string    `json:"name"`
	Availability string    `json:"availability"`     // available, busy, away or closed
	Reason       string    `json:"reason,omitempty"` // why it is away; visitors are not told
	Opens        time.Time `json:"opens,omitzero"`   // if closed, with the offset of the group's time zone
}

// Detail returns why the group is away, or when it opens by its own clock.
func (g GroupAvailability) Detail() string {
	if g.Opens.IsZero() {
		return g.Reason
	}
	return g.Opens.Format("opens Mon 2 Jan 15:04")
}

// AvailabilityOf returns that of a group; the zero value if it is not known.
func (s WebCallStatus) AvailabilityOf(group string) GroupAvailability {
	for _, g := range s.Groups {
		if g.Name == group {
			return g
		}
	}
	return GroupAvailability{}
}

// OriginRefusal describes a WebProxy.RefusedOrigin, or is "".
func (s WebCallStatus) OriginRefusal() string {
	for _, p := range s.Proxies {
		if p.RefusedOrigin != "" {
			return "The site " + p.RefusedOrigin + " shows the widget, and may not call; if it is yours, add it to webcall.origins"
		}
	}
	return ""
}
