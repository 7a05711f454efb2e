package cscftest_test

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/media/relay/control"
)

// pollEverywhere polls as the gateways of both nodes do, so that the P-CSCFs lend each other ports.
func (c *ims) pollEverywhere(t *testing.T) {
	t.Helper()
	hosts := control.Hosts(c.State())
	for i, p := range []control.Poll{{Node: "a", Scanned: true}, {Node: "b", Scanned: true}, {Node: "b", Host: hosts["b"]}, {Node: "a", Host: hosts["a"]}} {
		poll, _ := cbor.Marshal(p)
		if _, err := c.p[i%2].Respond(append([]byte(control.QueryPrefix), poll...)); err != nil {
			t.Fatal(err)
		}
	}
	c.Settle()
}

func TestWhichNodeRelaysACall(t *testing.T) {
	const atA, atB = "c=IN IP4 127.0.0.1\r", "c=IN IP4 127.0.0.2\r"
	incoming := func(b *border) (*cscftest.Phone, *cscftest.Phone, string) {
		return b.provider, b.bob, "tel:" + mainNumber
	}
	outgoing := func(b *border) (*cscftest.Phone, *cscftest.Phone, string) { return b.bob, b.provider, outside }
	for name, c := range map[string]struct {
		spread         bool
		parties        func(*border) (caller, callee *cscftest.Phone, uri string)
		caller, callee string
	}{
		"a phone joins its caller":                    {false, func(b *border) (*cscftest.Phone, *cscftest.Phone, string) { return b.alice, b.bob, bobAOR }, atA, atA},
		"a phone joins a trunk that is spread":        {true, incoming, atA, atA},
		"a pinned trunk pulls no phone to its node":   {false, incoming, atA, atB},
		"a trunk that is spread joins the phone":      {true, outgoing, atB, atB},
		"a pinned trunk keeps its signalling address": {false, outgoing, atB, atA},
	} {
		runBorder(t, name, state.Trunk{Relay: state.RelayAlways, SpreadMedia: c.spread}, func(t *testing.T, b *border) {
			b.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
			b.incoming(state.Route{Users: []string{b.bob.AOR}})
			b.pollEverywhere(t)
			caller, callee, uri := c.parties(b)
			k := trunkCall{sent: offersFormats(caller, uri, deskFormats)}
			k.got = wantText(t, callee.Expect(0, "INVITE"), c.callee)
			if callee == b.provider {
				wantText(t, k.got, "Via: SIP/2.0/UDP 127.0.0.1")
			}
			callee.Send(withFormats(callee.Response(k.got, 200), callee, deskFormats))
			k.ok = wantText(t, caller.Expect(200, "INVITE"), c.caller)
			caller.Send(caller.InDialog("ACK", k.sent, k.ok))
			callee.Expect(0, "ACK")
			if k.end(caller, callee); b.mediaSessions() != 0 {
				t.Error("a session is left")
			}
		})
	}
}
