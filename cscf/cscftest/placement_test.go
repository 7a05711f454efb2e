package cscftest_test

import (
	"context"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/media/relay/control"
)

// pollEverywhere polls as the gateways of both nodes do, so that the P-CSCFs lend each other ports.
func (c *ims) pollEverywhere(t *testing.T) {
	t.Helper()
	hosts := control.Hosts(c.State())
	for i, p := range []control.Poll{{Node: "a", Scanned: true}, {Node: "b", Scanned: true}, {Node: "b", Host: hosts["b"]}, {Node: "a", Host: hosts["a"]}} {
		poll, _ := cbor.Marshal(p)
		if _, err := c.p[i%2].Queries().Respond(context.Background(), append([]byte("media "), poll...)); err != nil {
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
	inside := func(b *border) (*cscftest.Phone, *cscftest.Phone, string) { return b.alice, b.bob, bobAOR }
	pinned, spread := state.Trunk{Relay: state.RelayAlways}, state.Trunk{Relay: state.RelayAlways, SpreadMedia: true}
	for name, c := range map[string]struct {
		trunk   state.Trunk
		parties func(*border) (caller, callee *cscftest.Phone, uri string)
		relay   string
	}{
		"a phone joins its caller":                     {pinned, inside, atA},
		"a phone joins a trunk that is spread":         {spread, incoming, atA},
		"a phone joins a pinned trunk that calls":      {pinned, incoming, atA},
		"a phone joins the pinned trunk that it dials": {pinned, outgoing, atA},
		"a trunk that is spread joins the phone":       {spread, outgoing, atB},
		"a trunk without a relay moves no phone":       {state.Trunk{Relay: state.RelayNever}, outgoing, atB},
		"a public one is relayed also with nat":        {state.Trunk{Relay: state.RelayNAT}, outgoing, atA},
	} {
		for _, offer := range []string{"INVITE", "200"} {
			runBorder(t, name+", with the offer in the "+offer, c.trunk, func(t *testing.T, b *border) {
				b.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
				b.incoming(state.Route{Users: []string{b.bob.AOR}})
				b.pollEverywhere(t)
				caller, callee, uri := c.parties(b)
				send := func(m *sipmsg.Message, withSDP bool) *sipmsg.Message {
					want := []string{"!Bellwether-"}
					if m.SetBody("", nil); withSDP {
						m, want = withFormats(m, caller, deskFormats), append(want, c.relay)
					}
					caller.Send(m)
					return wantText(t, callee.Expect(0, m.Method()), want...)
				}
				k := trunkCall{sent: caller.Request("INVITE", uri)}
				if k.got = send(k.sent, offer == "INVITE"); callee == b.provider {
					wantText(t, k.got, "Via: SIP/2.0/UDP 127.0.0.1")
				}
				callee.Send(withFormats(callee.Response(k.got, 200), callee, deskFormats))
				k.ok = wantText(t, caller.Expect(200, "INVITE"), c.relay)
				send(caller.InDialog("ACK", k.sent, k.ok), offer == "200")
				if k.end(caller, callee); b.mediaSessions() != 0 {
					t.Error("a session is left")
				}
			})
		}
	}
}
