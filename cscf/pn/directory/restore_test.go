package directory

import (
	"slices"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/media/mediaserver/kv"
)

func TestARestoreBindsWhatAnEarlierVersionNamedToItsHolders(t *testing.T) {
	const domain = "example.org"
	old, next := User{AOR: "sip:21@" + domain}, User{AOR: "sip:21@" + domain, Since: 7}
	group := state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"21"}},
		Hours: &state.OpeningHours{NightBy: &state.NightRight{Users: state.Names{"21@" + domain}}}}
	route, changes := state.Route{Incoming: true, Match: "*", Users: []string{old.AOR}}, changeSet{}
	routeKey, name := routeKey(&route)
	changes.add(routeKey, name, route)
	changes.add(extensionKey("60"), "60", group)
	changes.add(mmtelKey("21@"+domain), "21@"+domain, state.MMTel{ForwardAlways: "22"})

	r, err := Saved{Users: []User{old}, Shared: changes}.plan(domain, []User{next}, state.New(), map[string][]kv.Record{})
	if err != nil || len(r.records) != 2 || len(r.users)+len(r.Forwardings) > 0 || len(r.Displaced) != 1 {
		t.Fatalf("the plan is %+v, %v", r, err)
	}
	group = decodeExtension("60", r.records[extensionKey("60")][0].Value)
	if !group.Internal.Lapsed("21", next.Holder()) || group.Internal.Lapsed("21", old.Holder()) || len(group.Hours.NightBy.Users) > 0 {
		t.Errorf("the group has the marks %q and the night right %v", group.Internal, group.Hours.NightBy)
	}
	if err := peers.Decoding.Unmarshal(r.records[routeKey][0].Value, &route); err != nil || !slices.Equal(route.Holders, []state.Holder{old.Holder()}) {
		t.Errorf("the route has the holders %v, %v", route.Holders, err)
	}
}
