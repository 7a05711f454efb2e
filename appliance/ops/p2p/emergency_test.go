package p2p

import (
	"strings"
	"testing"

	"bellwether/controller/state"
)

func TestARingSendsEmergencyCallsElsewhere(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001", "110")
		for uri, status := range map[string]int{
			"urn:service:sos": 380, "tel:112": 380, "sip:+49112@" + domain: 380, "sip:911@" + domain: 380, "sip:999@" + domain: 380, "sip:110@" + domain: 480, "sip:111@" + domain: 404,
		} {
			alice := newPhone(t, "1001", ring[1], false)
			alice.dial(uri)
			if body := string(alice.expect(status).Body()); strings.Contains(body, "<type>emergency</type>") != (status == 380) {
				t.Errorf("%s gets the body %q", uri, body)
			}
		}
	})
}

func TestTheClusterHearsOfARingsEmergencyCalls(t *testing.T) {
	c := &cluster{t: t}
	c.set("1001")
	c.apply(c.State(), state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "AT"}})
	c.run()
	branch := c.join()
	c.awaitSubscriber("1001", true)
	dial := func(uri, secret string, status int) {
		alice := newPhone(t, "1001", branch, false)
		alice.password = secret
		alice.dial(uri)
		alice.expect(status)
	}
	dial("tel:112", "wrong", 403)
	for _, uri := range []string{"urn:service:sos", "tel:140", "tel:0133"} {
		dial(uri, password, 380)
		c.awaitRecord("1001> 380 refused ")
	}
	dial("tel:119", password, 404)
	c.awaitRecord("1001> 404 refused ")
	if n := c.emergencies.Load(); n != 3 {
		t.Errorf("%d emergency calls are reported, want 3", n)
	}
}
