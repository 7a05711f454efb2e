package emergency

import (
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// Phone is the one that has made an emergency call.
type Phone = private.Phone

// MarkCallback marks an INVITE as a PSAP callback (RFC 7090), to which no service of the callee
// applies.
func MarkCallback(m *sipmsg.Message, p Phone) {
	private.Trunk{Callback: true, Phone: p}.AddTo(m)
}

// CallbackOf returns the phone of MarkCallback; false if the IBCF has not marked the message.
func CallbackOf(m *sipmsg.Message) (p Phone, ok bool) {
	t := private.TrunkOf(m)
	return t.Phone, t.Callback
}

// IsCallback reports whether a message has the mark of MarkCallback.
func IsCallback(m *sipmsg.Message) bool {
	_, ok := CallbackOf(m)
	return ok
}
