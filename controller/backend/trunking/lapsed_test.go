package trunking

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestWhatNamedAnEarlierHolderSaysSo(t *testing.T) {
	in, ctx := newInstallation(), t.Context()
	add := func(user string) error {
		sub := state.Subscriber{IMPI: user + "@" + domain, Identities: []state.Identity{{URI: "sip:" + user + "@" + domain}}}
		return in.store(ctx, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}})
	}
	failure := func(_ api.DialPlanResult, err error) error { return err }
	trunk := api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.Number = "a", "a.test", "+4930555010"
	const shared, second = "+49305550122", "sip:22@" + domain
	if err := errors.Join(
		in.store(ctx, state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}), add("21"), add("22"),
		failure(in.admin().PutTrunk(ctx, api.TrunkChange{Settings: trunk})),
		failure(in.admin().PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: shared, Users: []string{"21", "22"}}}})),
		failure(in.admin().SetUserServices(ctx, api.ServicesChange{User: "21", ForwardBusy: new("22")})),
		in.store(ctx, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "22@" + domain}}), add("22"),
	); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ got, want string }{
		{fmt.Sprint(in.admin().Explain(ctx, api.RouteQuery{Number: shared, FromTrunk: "a"})), "22 has a new holder, who does not get these calls"},
		{fmt.Sprint(in.admin().AddPublicNumber(ctx, second, shared)), "and an earlier holder of 22"},
		{fmt.Sprint(in.admin().CheckFree(ctx, "sip:"+shared+"@"+domain)), "is taken by the route"},
		{fmt.Sprint(in.admin().SetUserServices(ctx, api.ServicesChange{User: "21", DoNotDisturb: new(true)})), "when busy to 22 (has a new holder)"},
		{fmt.Sprint(in.admin().SetUserServices(ctx, api.ServicesChange{User: "21", AlsoRing: new("22")})), "meant an earlier holder of 22, and is removed"},
	} {
		if !strings.Contains(c.got, c.want) || strings.Contains(c.got, "~") {
			t.Errorf("got %s, want %q", c.got, c.want)
		}
	}
}
