package state

import "slices"

// NightRightVersion is the first Version that has OpeningHours.NightBy.
const NightRightVersion = 5

// MaxNightUsers is the limit of NightRight.Users.
const MaxNightUsers = 50

// NightRight says whose phones may set a night switch. The zero value is nobody's.
type NightRight struct {
	Anybody bool  `cbor:"a,omitempty"`
	Callees bool  `cbor:"c,omitempty"` // the users whom the number rings
	Users   Names `cbor:"u,omitempty"` // by IMPI
}

// Right returns who may set the night switch. Hours that were stored without one have the default.
func (h *OpeningHours) Right() NightRight {
	if h.NightBy == nil {
		return NightRight{Callees: true}
	}
	return *h.NightBy
}

func (r *NightRight) validate() error {
	if r == nil {
		return nil
	}
	return r.Users.validate("users of a night switch", MaxNightUsers)
}

// WithoutNightUser returns the extension without the right of a subscriber to set its night
// switch; false if it does not name that subscriber.
func (e Extension) WithoutNightUser(impi string) (Extension, bool) {
	if e.Hours == nil || e.Hours.NightBy == nil || !slices.Contains(e.Hours.NightBy.Users, impi) {
		return e, false
	}
	hours, right := *e.Hours, *e.Hours.NightBy
	right.Users = right.Users.without(Names{impi})
	hours.NightBy, e.Hours = &right, &hours
	return e, true
}

// removeNightUser ends the rights of a subscriber, so that the next one of that IMPI has none.
func (p *dialPlan) removeNightUser(impi string) {
	for e := range valuesOf(p.extensions) {
		if left, named := e.WithoutNightUser(impi); named {
			_ = p.putExtension(left) // a replacement passes no limit
		}
	}
}
