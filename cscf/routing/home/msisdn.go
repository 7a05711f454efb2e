package home

import (
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// minMSISDN is the fewest digits of an international number.
const minMSISDN = 7

// WithoutPlus returns a canonical tel URI with a global number as Open5GS and PyHSS write it,
// without the +. For any other identity it returns "".
func WithoutPlus(identity string) string {
	if digits, global := strings.CutPrefix(identity, "tel:+"); global && len(digits) >= minMSISDN {
		return "tel:" + digits
	}
	return ""
}

// MSISDN returns the subscriber's identity that is a Request-URI's global number without the +.
// It returns "" if there is none, or if the number as it is written is anybody's.
func (n Network) MSISDN(st *state.State, u sipmsg.URI) string {
	if u.Scheme == "sips" || !strings.HasPrefix(u.User, "+") && !strings.HasPrefix(u.User, "%2") {
		return ""
	}
	tel, ok := n.number(st, u)
	msisdn := WithoutPlus(tel.AOR())
	if !ok || msisdn == "" || !subscribed(st, msisdn) {
		return ""
	}
	for _, exact := range []string{u.AOR(), tel.AOR(), "sip:" + strings.TrimPrefix(tel.AOR(), "tel:") + "@" + n.Domain} {
		if _, psi := st.MatchPSI(exact); psi != nil || subscribed(st, exact) || st.UserServices(exact).Attendant {
			return ""
		}
	}
	return msisdn
}
