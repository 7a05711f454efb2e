package emergency

import (
	"net/url"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// callbackMark begins a further value of sipmsg.TrunkHeader. The rest is a Phone.
const callbackMark = ";callback="

// Phone is the one that has made an emergency call. The zero value stands for all of its user's.
type Phone struct {
	Contact string // of that call
	Called  int64  // when, in Unix milliseconds
}

// MarkCallback marks an INVITE as a PSAP callback (RFC 7090), to which no service of the callee
// applies.
func MarkCallback(m *sipmsg.Message, p Phone) {
	m.AddNamed(sipmsg.TrunkHeader, callbackMark+strconv.FormatInt(p.Called, 10)+"/"+url.QueryEscape(p.Contact))
}

// CallbackOf returns the phone of MarkCallback; false if the IBCF has not marked the message.
func CallbackOf(m *sipmsg.Message) (p Phone, ok bool) {
	for value := range m.Named(sipmsg.TrunkHeader) {
		if rest, marked := strings.CutPrefix(value, callbackMark); marked {
			called, escaped, _ := strings.Cut(rest, "/")
			p.Called, _ = strconv.ParseInt(called, 10, 64) // without either, all phones ring
			p.Contact, _ = url.QueryUnescape(escaped)
			return p, true
		}
	}
	return p, false
}

// IsCallback reports whether a message has the mark of MarkCallback.
func IsCallback(m *sipmsg.Message) bool {
	_, ok := CallbackOf(m)
	return ok
}
