package gateway_test

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
)

// Bad input (a Diameter peer that exceeds its role): A CSCF cannot push profiles or fetch those
// of an outside HSS, and an outside HSS cannot authenticate a local subscriber.
func TestPeersKeepToTheirRoles(t *testing.T) {
	inWorld(t, "a CSCF sends an RTR or a PPR", func(w *world) {
		other, _ := w.otherCore()
		w.wantResult(other, otherRoute.RTR(alice, nil, cx.PermanentTermination), diameter.CommandUnsupported)
		w.wantResult(other, otherRoute.PPR(alice, []byte(userData(alice, "sip:"+alice, ""))), diameter.CommandUnsupported)
	})
	inWorld(t, "a CSCF asks for an external subscriber", func(w *world) {
		const guest = "guest@" + domain
		w.home.Apply(state.Command{PutExternal: &state.PutExternal{Subscriber: state.Subscriber{IMPI: guest, Identities: []state.Identity{{URI: "sip:" + guest}}}}})
		other, _ := w.otherCore()
		w.wantResult(other, otherRoute.SAR(hss.ServerAssignment{IMPI: guest, Type: hss.Registration}, "sip:other"), diameter.UserUnknown)
	})
	inWorld(t, "an HSS sends a password for a local private identity", func(w *world) {
		l := w.registered(local)
		w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) {
			return diameter.Success, cx.AuthData{IMPI: local, Realm: domain, HA1: digest.HA1(digest.MD5, local, domain, "outside")}.AVPs()
		})
		p := w.phone(local)
		p.AOR, p.password = "sip:"+alice, "outside"
		p.register(401, "Contact: *", "Expires: 0")
		l.register(200)
	})
}
