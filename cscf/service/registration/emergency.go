package registration

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// An emergency registration (TS 24.229 §5.4.8) stands beside the phone's normal one: neither
// replaces or removes the other, and only the normal one gets initial requests; but see CalledBack.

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

// CalledBack returns the contacts that a PSAP callback rings: those of the phone whose emergency
// call had a Contact URI, and all normal ones if that phone is not among them. Only a phone without
// a normal registration is rung by its emergency one.
func CalledBack(contacts []Contact, uri string) []Contact {
	caller, err := sipmsg.ParseURI(uri)
	atCaller := func(c Contact) bool {
		u, _ := sipmsg.ParseURI(c.URI)
		return err == nil && strings.EqualFold(u.Host, caller.Host) && u.Port == caller.Port
	}
	phone := slices.DeleteFunc(slices.Clone(contacts), func(c Contact) bool {
		return !slices.ContainsFunc(contacts, func(own Contact) bool {
			return atCaller(own) && (own.URI == c.URI || own.Instance() != "" && own.Instance() == c.Instance())
		})
	})
	switch normal := Normal(phone); {
	case len(normal) > 0:
		return normal
	case len(phone) > 0:
		return phone
	}
	return Normal(contacts)
}
