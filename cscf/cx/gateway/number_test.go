package gateway_test

import (
	"testing"

	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
)

// Phones dial a tel identity as a SIP URI (RFC 3261 §19.1.6).
func TestANumberInASIPURI(t *testing.T) {
	const number, dialled = "tel:+4930777", "sip:+4930777@" + domain
	inWorld(t, "a stored number is reached without the HSS", func(w *world) {
		w.core.Subscriber(local, "sip:"+local, number)
		b, l := w.registered(bob), w.registered(local)
		w.stopHSS()
		b.reaches(l, dialled+";user=phone")
		l.reaches(b, "sip:+4930123@"+domain)
		l.refused("sip:+4930888@"+domain, 504)
	})
	inWorld(t, "an SAA cannot take a local number", func(w *world) {
		w.core.Subscriber(local, "sip:"+local, number)
		w.home.Subscriber(alice, "sip:"+alice, dialled)
		w.phone(alice).register(504)
	})
	inWorld(t, "a PPR can give a user both forms of a number, unless it is local", func(w *world) {
		w.core.Subscriber(local, "sip:"+local, number)
		b, l := w.registered(bob), w.registered(local)
		node := w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) { return diameter.UserUnknown, nil })
		ppr := func(uri string) *diameter.Message {
			return cx.Route{From: hssIdentity, To: diameter.Identity{Realm: domain}}.PPR(bob,
				[]byte(userData(bob, b.AOR, "<PublicIdentity><Identity>"+uri+"</Identity></PublicIdentity>")))
		}
		w.wantResult(node, ppr("sip:+4930123@"+domain), diameter.Success)
		w.wantResult(node, ppr(dialled), diameter.NotSupportedUserData)
		b.reaches(l, dialled)
	})
}
