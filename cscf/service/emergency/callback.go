package emergency

import (
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// KeepAlivePeriod is for how long after an emergency call has begun the phone's flow is kept open
// through a NAT, registered or not. That covers a long call, and then its callback.
const KeepAlivePeriod = 2 * time.Hour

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
