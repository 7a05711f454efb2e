package trunkstatus

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
)

// CallbackPeriod is for how long a Callback lasts, from the start of its emergency call and again from the end.
const CallbackPeriod = 30 * time.Minute

// Callback says whom a call to a number rings first, since an emergency call has shown that number.
// The IBCF stores it in this JSON.
type Callback struct {
	Number  string       `json:"number"`            // as the dial plan reads it
	Trunk   string       `json:"trunk"`             // that the emergency call took
	User    string       `json:"user"`              // the caller's identity, or the caller's number at PBX
	Holder  state.Holder `json:"holder,omitempty"`  // of User, when the call left
	Contact string       `json:"contact,omitempty"` // of the user's phone
	Route   string       `json:"route,omitempty"`   // to that phone, as in emergency.Phone
	PBX     string       `json:"pbx,omitempty"`     // the trunk that the emergency call came from
	Called  int64        `json:"called"`            // when the emergency call left, in Unix milliseconds
	Until   time.Time    `json:"until"`
}

// Key is the same for the callbacks of one phone and number.
func (c Callback) Key() string {
	return strings.Join([]string{c.Number, c.User, c.Contact, c.PBX}, " ")
}

// SortCallbacks orders a list from the newest on, and keeps one for each Key.
func SortCallbacks(all []Callback) []Callback {
	slices.SortFunc(all, func(a, b Callback) int { return cmp.Or(b.Until.Compare(a.Until), cmp.Compare(a.Key(), b.Key())) })
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(c Callback) bool {
		repeated := seen[c.Key()]
		seen[c.Key()] = true
		return repeated
	})
}
