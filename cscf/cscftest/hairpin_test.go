package cscftest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

func TestAPBXNamesAPortThatItGotBeforeAFailover(t *testing.T) {
	runTrunks(t, "of a phone's relay", func(t *testing.T, c *ims) {
		alice, pbx, uri := c.parties("outgoing", state.Trunk{})
		c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
		given := answers(alice, pbx, offers(alice, uri)).got.Body()
		pbx = c.trunk(1, relayedTrunk)
		c.failOverAll()
		pbx.Drain()
		offers(alice, uri)
		ok := pbx.Response(pbx.Expect(0, "INVITE"), 200)
		ok.SetBody("application/sdp", given)
		pbx.Send(ok)
		poll, _ := cbor.Marshal(control.Poll{Node: "a"})
		reply, err := c.p[0].Queries().Respond(context.Background(), append([]byte("media "), poll...))
		var update control.Update
		if err != nil || cbor.Unmarshal(reply, &update) != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(update.Put, func(s session.Session) bool {
			to := s.Streams[0].Access.Remote
			return c.State().IsServiceAddr(to.Addr()) && strings.Contains(string(given), fmt.Sprint("m=audio ", to.Port()))
		}) {
			t.Errorf("no session sends to the port of:\n%s", given)
		}
	})
}
