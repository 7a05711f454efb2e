package registration

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// An emergency registration (TS 24.229 §5.4.8) stands beside the phone's normal one: neither
// replaces or removes the other, and only the normal one gets initial requests.

// EmergencyURI reports whether a contact URI has the parameter sos.
func EmergencyURI(uri string) bool {
	if !strings.Contains(uri, ";s") && !strings.Contains(uri, ";S") {
		return false
	}
	u, err := sipmsg.ParseURI(uri)
	return err == nil && u.Params.Has("sos")
}

// Emergency reports whether a contact is that of an emergency registration.
func Emergency(c Contact) bool { return EmergencyURI(c.URI) }

// Normal returns the contacts without those of emergency registrations. It does not change them.
func Normal(contacts []Contact) []Contact {
	if !slices.ContainsFunc(contacts, Emergency) {
		return contacts
	}
	return slices.DeleteFunc(slices.Clone(contacts), Emergency)
}

// OnlyEmergency reports whether a REGISTER names contacts, and no normal one.
func OnlyEmergency(list []Wish) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(w Wish) bool { return !Emergency(w.Contact) })
}
