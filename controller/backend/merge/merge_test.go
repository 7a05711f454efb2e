package merge_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/state"
)

// store holds one subscriber.
type store struct{ api.NewSubscriber }

func (s store) Subscriber(impi string) (api.NewSubscriber, bool) {
	if impi != s.IMPI {
		return api.NewSubscriber{}, false
	}
	return s.NewSubscriber, true
}

func (s store) Owner(uri string) (string, bool) {
	return s.IMPI, slices.ContainsFunc(s.Identities, func(id api.Identity) bool { return id.URI == uri })
}

func (store) Service(uri string) string {
	return map[string]string{"sip:60@a.test": "a ring group"}[uri]
}

func (store) Plan() *state.State { return state.New() }

func hex32(digit string) string { return strings.Repeat(digit, 32) }

// ann has everything that a subscriber can have.
func ann() api.NewSubscriber {
	return api.NewSubscriber{
		IMPI: "ann@a.test", Realm: "a.test",
		Identities: []api.Identity{{URI: "sip:ann@a.test"}, {URI: "sip:desk@a.test", Set: 1}, {URI: "tel:+1"}},
		HA1:        api.Credentials{MD5: hex32("1"), SHA256: hex32("22")},
		ShortHA1:   api.Credentials{MD5: hex32("3"), SHA256: hex32("44")},
		AKA:        &api.AKA{K: hex32("5"), OPc: hex32("6"), AMF: "9001"},
	}
}

type (
	update     = api.SubscriberUpdate
	subscriber = api.NewSubscriber
)

func row(impi string, line int, give func(*update)) update {
	u := update{IMPI: impi, Line: line}
	give(&u)
	return u
}

func TestWhatARowLeavesOutStays(t *testing.T) {
	newMD5 := api.Credentials{MD5: hex32("a")}
	for _, tt := range []struct {
		name   string
		give   func(*update)
		change func(*subscriber) // nil: none
		what   string
	}{
		{"nothing", func(*update) {}, nil, ""},
		{"what an export has", func(u *update) {
			u.Realm, u.Identities = "a.test", []api.Identity{{URI: "sip:ann@a.test"}, {URI: "tel:+1"}, {URI: "sip:desk@a.test", Set: 1}}
		}, nil, ""},
		{"a stored hash for both user names", func(u *update) { u.HA1.MD5, u.ShortHA1.MD5, u.KeepHashes = hex32("1"), hex32("1"), true }, nil, ""},
		{"a stored number", func(u *update) { u.Numbers = []string{"tel:+1"} }, nil, ""},
		{"the hash of another password, which ends every old hash",
			func(u *update) { u.ShortHA1, u.KeepHashes = newMD5, true },
			func(s *subscriber) { s.HA1, s.ShortHA1 = api.Credentials{}, newMD5 }, "new password; keeps SIM keys, identities"},
		{"the same password for one algorithm",
			func(u *update) { u.HA1.MD5, u.ShortHA1.MD5 = hex32("1"), hex32("3") },
			func(s *subscriber) { s.HA1.SHA256, s.ShortHA1.SHA256 = "", "" }, "other hashes of the same password; keeps SIM keys, identities"},
		{"keys without an AMF",
			func(u *update) { u.AKA = &api.AKA{K: hex32("b"), OPc: hex32("c")} },
			func(s *subscriber) { s.AKA.K, s.AKA.OPc = hex32("b"), hex32("c") }, "new SIM keys; keeps password, identities"},
		{"another number",
			func(u *update) { u.Numbers = []string{"tel:+2"} },
			func(s *subscriber) { s.Identities = append(s.Identities, api.Identity{URI: "tel:+2"}) }, "gains tel:+2; keeps password, SIM keys"},
		{"fewer identities",
			func(u *update) { u.Identities = ann().Identities[:2] },
			func(s *subscriber) { s.Identities = s.Identities[:2] }, "loses tel:+1; keeps password, SIM keys"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := merge.New("a.test", true)
			got, err := m.Merge(store{ann()}, []update{row("ann@a.test", 0, tt.give)})
			if err != nil {
				t.Fatal(err)
			}
			var want []subscriber
			var changes []api.MergeChange
			if tt.change != nil {
				want, changes = []subscriber{ann()}, []api.MergeChange{{IMPI: "ann@a.test", What: tt.what}}
				tt.change(&want[0])
			}
			if d := cmp.Diff(got, want) + cmp.Diff(m.Result.Changes, changes); d != "" {
				t.Error(d)
			}
			if m.Result.Replaced != 1 || m.Result.Updated() != len(want) {
				t.Errorf("result %+v", m.Result)
			}
		})
	}
}

func TestAnIMPIThatIsStoredWithCapitalsIsFoundAgain(t *testing.T) {
	old := ann()
	old.IMPI, old.Realm = "ann@A.test", "A.test"
	m := merge.New("a.test", false)
	got, err := m.Merge(store{old}, []update{row("ann@a.test", 2, func(u *update) { u.Realm, u.Identities = "a.test", old.Identities })})
	if err != nil || len(got) != 0 || m.Result.Unchanged != 1 {
		t.Errorf("got %v, %+v, %v", got, m.Result, err)
	}
}

func TestARowThatWouldBreakASubscriberIsRefused(t *testing.T) {
	old := ann()
	old.Realm = "other.test"
	password := func(u *update) { u.HA1.MD5 = hex32("a") }
	for want, rows := range map[string][]update{
		"line 2: ben@a.test has no secret":                       {row("ben@a.test", 2, func(*update) {})},
		"line 2: ann@a.test is stored with the realm other.test": {row("ann@a.test", 2, password)},
		"line 2: the password of ann@a.test is stored for the":   {row("ann@a.test", 2, func(u *update) { u.Realm = "a.test" })},
		"line 2: 60 is a ring group":                             {row("60@a.test", 2, password)},
		"line 3: IMPI ben@a.test is on line 2 already":           {row("ben@a.test", 2, password), row("ben@a.test", 3, password)},
		"line 3: sip:desk@a.test belongs to subscriber ann":      {row("ann@a.test", 2, func(*update) {}), row("desk@a.test", 3, password)},
	} {
		if _, err := merge.New("a.test", false).Merge(store{old}, rows); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTheResultIsBounded(t *testing.T) {
	var rows []update
	for i := range api.MaxMergeChanges + 1 {
		rows = append(rows, row(fmt.Sprintf("u%d@foreign.test", i), i+2, func(u *update) { u.HA1.MD5 = hex32("a") }))
	}
	m := merge.New("a.test", true)
	if _, err := m.Merge(store{}, rows); err != nil {
		t.Fatal(err)
	}
	const last = "sip:u4@foreign.test is not in this cluster's domain a.test: no phone can register with it (and 996 more like it)"
	if r := m.Result; r.Added != len(rows) || len(r.Changes) != api.MaxMergeChanges || len(r.Warnings) != 5 || r.Warnings[4].String() != last {
		t.Errorf("%d added, %d changes, warnings %v", r.Added, len(r.Changes), r.Warnings)
	}
}
