package home

import (
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Lengths in digits.
const (
	minMSISDN, maxMSISDN = 7, 15
	imsiLength           = 15
)

// geoLocalLabels stand before the home domain in the phone-context of a geo-local number, such
// as 001.01.eps.DOMAIN (TS 24.229 §7.2A.10).
var geoLocalLabels = []string{"eps", "5gs", "gprs", "i-wlan", "geo-local"}

func (n Network) geoLocal(context string) bool {
	access, ok := strings.CutSuffix(strings.ToLower(context), "."+n.Domain)
	return ok && slices.Contains(geoLocalLabels, access[strings.LastIndex(access, ".")+1:])
}

func isDigits(s string) bool { return strings.Trim(s, "0123456789") == "" }

// isMSISDN reports whether s is an international number without its +.
func isMSISDN(s string) bool {
	return len(s) >= minMSISDN && len(s) <= maxMSISDN && s[0] != '0' && isDigits(s)
}

// IMSI returns the private identity of a temporary public identity, sip:IMSI@DOMAIN (TS 23.003
// §13.4B). For any other identity it returns "".
func IMSI(identity string) string {
	impi := strings.TrimPrefix(identity, "sip:")
	if user, _, _ := strings.Cut(impi, "@"); len(user) == imsiLength && isDigits(user) {
		return impi
	}
	return ""
}

// WithPlus returns the international number of a tel URI that lacks the +, such as
// +4915112345678. For any other identity it returns "".
func WithPlus(identity string) string {
	if digits, tel := strings.CutPrefix(identity, "tel:"); tel && isMSISDN(digits) {
		return "+" + digits
	}
	return ""
}

// bareNumber is WithPlus also for the SIP form of such a number.
func bareNumber(identity string) string {
	if IMSI(identity) != "" {
		return ""
	}
	_, user, _ := strings.Cut(identity, ":")
	user, _, _ = strings.Cut(user, "@")
	return WithPlus("tel:" + user)
}

// BareMSISDN reports whether a SIP or tel identity is an international number without its +.
func BareMSISDN(identity string) bool { return bareNumber(identity) != "" }

// SameMSISDN reports whether two identities are forms of one BareMSISDN.
func SameMSISDN(a, b string) bool { return BareMSISDN(a) && bareNumber(a) == bareNumber(b) }

// Global returns a subscriber's identity as people are shown it: with the + that the number lacks
// in the subscriber's tel URI. It returns any other identity as it is.
func Global(st *state.State, identity string) string {
	number := bareNumber(identity)
	if number == "" {
		return identity
	}
	impi, ok := st.PrivateIdentity("tel:" + number[1:])
	if own, _ := st.PrivateIdentity(identity); !ok || own != impi {
		return identity
	}
	global := strings.Replace(identity, ":", ":+", 1)
	if taken(st, global) || taken(st, "tel:"+number) { // a call back would reach somebody else
		return identity
	}
	return global
}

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
		if taken(st, exact) {
			return ""
		}
	}
	return msisdn
}

// taken reports whether an identity is a stored subscriber's, a PSI or an attendant.
func taken(st *state.State, identity string) bool {
	_, psi := st.MatchPSI(identity)
	return psi != nil || subscribed(st, identity) || st.UserServices(identity).Attendant
}
