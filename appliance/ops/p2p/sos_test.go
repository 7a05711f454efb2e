package p2p

import (
	"strings"
	"testing"
)

func TestAnEmergencyRegistrationStandsBesideTheNormalOne(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const instance = `;+sip.instance="<urn:gsma:imei:35-1>"`
		pn := newRing(t, 1, "1001", "1002")[0]
		alice, bearer, bob := newPhone(t, "1001", pn, false), newPhone(t, "1001", pn, false), newPhone(t, "1002", pn, false)
		sos := "Contact: <sip:" + bearer.contact + ";sos>" + instance
		bearer.register(200, sos)
		bob.call("MESSAGE", uriOf(alice))
		bob.expect(480)
		alice.register(200, "Contact: <sip:"+alice.contact+">"+instance)
		if got := string(bearer.register(200, sos).Bytes()); strings.Count(got, instance) != 2 {
			t.Fatalf("got %s, want both contacts", got)
		}
		bob.reaches(alice, uriOf(alice))
		bearer.register(200, sos+";expires=0") // it fails if the MESSAGE has come here too
		bob.reaches(alice, uriOf(alice))
	})
}
