package dialplan

import (
	"cmp"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
)

// The settings of a cluster that let the ring beside it use its dial plan; "on" or "off".
const (
	RingCallsSetting     = "pn.outside_calls"
	RingEmergencySetting = "pn.emergency_calls"
)

// RingUse reports which calls of the ring beside a cluster may use the cluster's dial plan.
func RingUse(st *state.State) (calls, emergency bool) {
	ordinary, _ := st.Setting(RingCallsSetting)
	sos, _ := st.Setting(RingEmergencySetting)
	return ordinary == "on", sos == "on"
}

// Site says which PN of a ring runs a trunk, and which calls of the other PNs may use it.
type Site struct {
	PN             string `cbor:"p"`
	Share          bool   `cbor:"s,omitempty"`
	ShareEmergency bool   `cbor:"e,omitempty"`
}

// Sites are a ring's trunks as the callers of one PN see them.
type Sites struct {
	Self         string
	Trunks       map[string]Site     // by name
	PNs          map[string]Location // by address
	RingAreaCode string              // for a site without its own; the state of a PN has that of its site
	// Area is the site whose local numbers the caller dials; "": that of Self.
	Area string
}

// Own reports whether a trunk is at Self.
func (s Sites) Own(trunk string) bool { return s.Trunks[trunk].PN == s.Self }

// Allows reports whether a call of Self may use a trunk.
func (s Sites) Allows(trunk string, emergency bool) bool {
	t := s.Trunks[trunk]
	return s.AtSite(trunk) || emergency && t.ShareEmergency || !emergency && t.Share
}

// Outgoing is that of the package for a caller at Self. An emergency call without a trunk has
// the status 380. withheld are the steps over trunks that the caller may not use.
func (s Sites) Outgoing(st *state.State, domain, caller, requestURI, callID string) (d Decision, withheld []Step) {
	st = s.InArea(st, cmp.Or(s.Area, s.Self))
	d, withheld = s.Arrange(outgoing(st, domain, caller, requestURI, callID, state.MaxTrunks*MaxSteps))
	if d.Emergency {
		s.showOwnNumber(st, callerOf(st, caller), d.Steps)
	}
	if len(d.Steps) > 0 || !IsEmergency(st, domain, requestURI) {
		return d, withheld
	}
	if identity, _ := (home.Network{Domain: domain}).Identity(st, requestURI); Exists(st, identity) {
		return Decision{Local: requestURI, Number: d.Number}, withheld
	}
	return Decision{Status: 380, Number: d.Number, Emergency: true}, withheld
}

// Arrange takes out the steps that Self may not use. The trunks of its site come first: of an
// emergency call before all others, and else before those of the same prefix.
func (s Sites) Arrange(d Decision) (_ Decision, withheld []Step) {
	var steps []Step
	for _, step := range d.Steps {
		switch {
		case step.Trunk != "" && !s.Allows(step.Trunk, d.Emergency) && (!d.HelpLine || !s.Allows(step.Trunk, true)):
			withheld = append(withheld, step)
		case step.Trunk != "" && s.AtSite(step.Trunk):
			i := len(steps)
			for i > 0 && steps[i-1].Trunk != "" && !s.AtSite(steps[i-1].Trunk) && (d.Emergency || steps[i-1].Route.Match == step.Route.Match) {
				i--
			}
			steps = slices.Insert(steps, i, step)
		default:
			steps = append(steps, step)
		}
	}
	if d.Steps = steps[:min(len(steps), MaxSteps)]; len(steps) == 0 && d.Local == "" {
		d.Status, d.Reason = cmp.Or(d.Status, 404), cmp.Or(d.Reason, ReasonNoRoute)
	}
	return d, withheld
}
