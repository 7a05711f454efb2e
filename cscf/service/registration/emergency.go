package registration

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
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

// CalledBack returns the contacts that a PSAP callback rings. Those are the calling phone's, and any
// that has registered since, which may be that phone on a new connection. Only a phone without a
// normal registration is rung by its emergency one. If the phone is not found, all normal ones ring,
// and the phone is tried on the way that its call came: it needs neither registration nor credential.
//
// flowOf names the flow to a phone that an entry of Path or Record-Route leads over; "" for none.
func CalledBack(contacts []Contact, phone private.Phone, flowOf func(entry string) string) []Contact {
	if phone.Former { // the contacts are those of the number's next holder
		contacts = nil
	}
	caller, err := sipmsg.ParseURI(phone.Contact)
	own := slices.DeleteFunc(slices.Clone(contacts), func(c Contact) bool {
		u, _ := sipmsg.ParseURI(c.URI)
		return err != nil || !strings.EqualFold(u.Host, caller.Host) || u.Port != caller.Port
	})
	ofPhone := func(c Contact) bool {
		return slices.ContainsFunc(own, func(o Contact) bool { return o.URI == c.URI || o.Instance() != "" && o.Instance() == c.Instance() })
	}
	rung := slices.DeleteFunc(slices.Clone(Normal(contacts)), func(c Contact) bool {
		return len(own) > 0 && !ofPhone(c) && c.Since.UnixMilli() <= phone.Called
	})
	if len(own) == 0 && err == nil {
		rung = append(rung, wayBack(rung, phone, flowOf)...)
	}
	if !slices.ContainsFunc(rung, ofPhone) {
		rung = append(rung, own...)
	}
	for i := range rung {
		rung[i].Q = rung[0].Q // so that a dead one holds up no other
	}
	return rung
}

// wayBack returns a contact for the flow of an emergency call, unless one of rung has that flow.
func wayBack(rung []Contact, phone private.Phone, flowOf func(entry string) string) []Contact {
	for entry := range strings.SplitSeq(phone.Route, ",") {
		flow := flowOf(entry)
		if flow == "" {
			continue
		}
		if slices.ContainsFunc(rung, func(c Contact) bool { return flowOf(c.Path[0]) == flow }) {
			return nil
		}
		return []Contact{{URI: phone.Contact, Path: []string{entry}}}
	}
	return nil
}
