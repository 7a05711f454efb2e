package emergency

import (
	"net/url"
	"strings"

	"bellwether/cscf/sipmsg"
)

// callbackMark begins a further value of sipmsg.TrunkHeader. The rest is an escaped Contact.
const callbackMark = ";callback="

// MarkCallback marks an INVITE as a PSAP callback (RFC 7090), to which no service of the callee
// applies. contact is that of the phone that made the emergency call, or "".
func MarkCallback(m *sipmsg.Message, contact string) {
	m.AddNamed(sipmsg.TrunkHeader, callbackMark+url.QueryEscape(contact))
}

// CallbackOf returns the contact of MarkCallback; false if the IBCF has not marked the message.
func CallbackOf(m *sipmsg.Message) (contact string, ok bool) {
	for value := range m.Named(sipmsg.TrunkHeader) {
		if escaped, marked := strings.CutPrefix(value, callbackMark); marked {
			contact, _ = url.QueryUnescape(escaped) // without a contact all phones ring
			return contact, true
		}
	}
	return "", false
}

// IsCallback reports whether a message has the mark of MarkCallback.
func IsCallback(m *sipmsg.Message) bool {
	_, ok := CallbackOf(m)
	return ok
}
