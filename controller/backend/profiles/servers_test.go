package profiles_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/backend/profiles"
	"bellwether/controller/state"
)

var (
	alice = api.IFCOwner{Kind: api.IFCOfUser, Name: "alice"}
	bob   = api.IFCOwner{Kind: api.IFCOfUser, Name: "bob"}
	// serverAddr is that of as.example.org.
	serverAddr = netip.MustParseAddr("192.0.2.9")
)

type cluster struct {
	*testing.T
	source *admintest.Source
}

func (c cluster) admin() *profiles.Admin { return c.source.FilterCriteria().(*profiles.Admin) }

func (c cluster) must(_ api.IFCChange, err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c cluster) propose(cmd state.Command) {
	c.must(api.IFCChange{}, c.admin().Propose(context.Background(), cmd))
}

func (c cluster) add(owner api.IFCOwner, server string, trust bool) {
	c.must(c.admin().AddIFC(c.Context(), api.NewIFC{Owner: owner, Server: server, Trust: trust}))
}

func (c cluster) wantTrusted(when string, want bool) {
	c.Helper()
	if got := c.admin().State.TrustedPeer(serverAddr); got != want {
		c.Errorf("%s: trusted is %t, want %t", when, got, want)
	}
}

// removals are the ways in which alice's criterion 10 can stop naming its server.
var removals = map[string]func(cluster){
	"ifc remove": func(c cluster) {
		c.must(c.admin().RemoveIFC(c.Context(), api.IFCRemoval{Owner: alice, Priority: new(10)}))
	},
	"ifc remove --everything": func(c cluster) {
		c.must(c.admin().RemoveIFC(c.Context(), api.IFCRemoval{Owner: alice, Everything: true}))
	},
	"ifc add --replace": func(c cluster) {
		c.must(c.admin().AddIFC(c.Context(), api.NewIFC{Owner: alice, Server: "sip:192.0.2.8", Priority: new(10), Replace: true}))
	},
	"ifc import": func(c cluster) {
		c.must(c.admin().ImportIFC(c.Context(), api.IFCImport{Owner: alice, File: []byte(
			"<InitialFilterCriteria><Priority>10</Priority><ApplicationServer><ServerName>sip:192.0.2.8</ServerName></ApplicationServer></InitialFilterCriteria>")}))
	},
	"config apply": func(c cluster) { c.must(c.admin().PutProfile(c.Context(), alice, api.ConfigProfile{})) },
	"user remove": func(c cluster) {
		c.propose(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "alice@example.org"}})
	},
}

func TestTrustEndsWithTheLastCriterionOfItsServer(t *testing.T) {
	nothing := func(cluster) {}
	for _, server := range []string{"sip:192.0.2.9", "sip:app@AS.example.org:5070;transport=tcp", "sip:pool.example.org"} {
		for _, other := range []struct {
			name          string
			before, after func(cluster)
			stays         bool
		}{
			{"alone", nothing, nothing, false},
			{"beside another server", nothing, func(c cluster) { c.add(bob, "sip:192.0.2.7", true) }, false},
			{"listed by an operator", func(c cluster) {
				c.propose(state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: "192.0.2.0/28"}})
			}, nothing, true},
			{"with an earlier criterion", func(c cluster) { c.add(bob, server, false) }, nothing, true},
			{"with a later criterion", nothing, func(c cluster) { c.add(bob, server, false) }, true},
			{"with a criterion by another name", nothing, func(c cluster) { c.add(bob, "sip:as.example.org:5060", false) }, true},
		} {
			for way, remove := range removals {
				t.Run(strings.Join([]string{server, other.name, way}, "/"), func(t *testing.T) {
					c := cluster{t, new(admintest.Source)}
					other.before(c)
					c.add(alice, server, true)
					other.after(c)
					c.wantTrusted("with the criterion", true)
					remove(c)
					c.wantTrusted("without it", other.stays)
					if !other.stays {
						c.add(bob, server, false)
						c.wantTrusted("with a new criterion that asks for no trust", false)
					}
				})
			}
		}
	}
}

func TestAFileThatTrustsItsServerGetsNoWarning(t *testing.T) {
	c := cluster{t, new(admintest.Source)}
	c.propose(state.Command{Set: &state.Set{Name: state.TrustedServersSetting, Value: "as.example.org=192.0.2.9"}})
	c.wantTrusted("without a criterion", false)
	change, err := c.admin().PutProfile(c.Context(), alice, api.ConfigProfile{Criteria: []api.ConfigCriterion{{Server: "as.example.org"}}})
	if err != nil || len(change.Warnings) > 0 {
		t.Errorf("got %q, %v", change.Warnings, err)
	}
	c.wantTrusted("with it", true)
}
