package gateway_test

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/service/dialplan"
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

func TestANumberWithoutItsPlus(t *testing.T) {
	const digits = "4915112345678"
	inWorld(t, "it is reached with the plus, unless that is somebody's number", func(w *world) {
		w.home.Subscriber(alice, "sip:"+alice, "tel:"+digits)
		a, b := w.registered(alice), w.registered(bob)
		w.stopHSS()
		for _, uri := range []string{"tel:" + digits, "tel:+" + digits, "sip:+" + digits + "@" + domain + ";user=phone", "sip:%2B" + digits + "@" + domain} {
			b.reaches(a, uri)
		}
		if got := dialplan.Identity(w.core.State(), domain, "+"+digits); got != "tel:"+digits {
			w.Errorf("the dial plan finds %q", got)
		}
		w.core.Subscriber(local, "sip:"+local, "tel:+"+digits)
		b.reaches(w.registered(local), "tel:+"+digits)
		a.Silent()
	})
	inWorld(t, "its user is known while unregistered", func(w *world) {
		w.home.Subscriber(alice, "tel:"+digits)
		server, caller := w.phone("server"), w.registered(local)
		caller.refused("tel:+"+digits, 480)
		w.home.UserData(userData(alice, "tel:"+digits, "<InitialFilterCriteria><Priority>1</Priority>"+
			"<ApplicationServer><ServerName>sip:192.0.2.1:5060</ServerName></ApplicationServer></InitialFilterCriteria>"))
		w.core.Apply(state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: "192.0.2.1/32"}})
		caller.Call("MESSAGE", "tel:+"+digits)
		if m := server.next(); m.RequestURI() != "tel:"+digits {
			w.Fatalf("got %s", m.Bytes())
		}
	})
}
