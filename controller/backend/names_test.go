package backend

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
)

func stateWith(t *testing.T, subs ...state.Subscriber) *state.State {
	t.Helper()
	st, results := state.New().Apply(1, []state.Command{{PutSubscribers: &state.PutSubscribers{Subscribers: subs}}})
	if err := results[0].Check(); err != nil {
		t.Fatal(err)
	}
	return st
}

func TestNamesOfASubscriber(t *testing.T) {
	sub := func(impi string, uris ...string) state.Subscriber {
		s := state.Subscriber{IMPI: impi}
		for _, uri := range uris {
			uri, barred := strings.CutPrefix(uri, "!")
			s.Identities = append(s.Identities, state.Identity{URI: uri, Barred: barred})
		}
		return s
	}
	st := stateWith(t,
		sub("1001@example.org", "sip:1001@example.org", "tel:+4930111"),
		sub("+4930222@example.org", "sip:+4930222@example.org"),
		sub("+4930333@example.org", "tel:+4930333"),
		sub("desk@example.org", "!sip:hidden@example.org", "sip:reception@example.org"),
		sub("old@Example.org", "sip:old@example.org"),
		sub("1002@example.org", "sip:sales@example.org"),
		sub("other@example.org", "sip:1002@example.org"),
	)
	network := home.Network{Domain: "example.org", Aliases: []string{"pbx.example"}}
	for _, tt := range []struct{ name, impi, identity string }{
		{"1001@pbx.example", "1001@example.org", "sip:1001@example.org"},
		{"1001", "1001@example.org", "sip:1001@example.org"},
		{"1001@EXAMPLE.org", "1001@example.org", "sip:1001@example.org"},
		{"+49-30-111", "1001@example.org", "tel:+4930111"},
		{"+4930222@example.org", "+4930222@example.org", "sip:+4930222@example.org"},
		{"+4930222", "+4930222@example.org", "sip:+4930222@example.org"},
		{"+4930333@example.org", "+4930333@example.org", "tel:+4930333"},
		{"desk", "desk@example.org", "sip:reception@example.org"},
		{"desk@Example.org", "desk@example.org", "sip:reception@example.org"},
		{"old", "old@Example.org", "sip:old@example.org"},
		{"1002", "other@example.org", "sip:1002@example.org"},
		{"1002@example.org", "1002@example.org", "sip:1002@example.org"},
		{"sip:desk@example.org", "", "sip:desk@example.org"},
		{"Desk", "", "sip:Desk@example.org"},
		{"+4930999", "", "tel:+4930999"},
	} {
		got, _ := resolveSubscriber(st, network, tt.name)
		identity, err := resolveIdentity(st, network, tt.name)
		if got.IMPI != tt.impi || identity != tt.identity || err != nil {
			t.Errorf("%s: got subscriber %q and identity %q, %v; want %q and %q", tt.name, got.IMPI, identity, err, tt.impi, tt.identity)
		}
	}
	for _, name := range []string{"", "two words", "+"} {
		_, err := resolveIdentity(st, network, name)
		refusedWith(t, err, api.Invalid, "is not an identity")
	}
}

func TestAChangeKeepsBothHashesOfAPasswordOrNeither(t *testing.T) {
	md5 := func(digits string) state.HA1 { return state.HA1{"MD5": strings.Repeat(digits, 16)} }
	old := state.Subscriber{IMPI: "1001@d", Identities: []state.Identity{{URI: "sip:1001@d"}}, HA1: md5("0a"), ShortHA1: md5("0b")}
	for _, tt := range []struct {
		name        string
		full, short state.HA1
		want        []string
	}{
		{"no new password", nil, nil, []string{"1001", "1001@d"}},
		{"a new hash for the IMPI", md5("1a"), nil, []string{"1001@d"}},
		{"a new hash for the short name", nil, md5("1b"), []string{"1001"}},
	} {
		sub := state.Subscriber{IMPI: old.IMPI, HA1: tt.full, ShortHA1: tt.short}
		err := keep(stateWith(t, old), &sub)
		if got := shown(sub); err != nil || !slices.Equal(got.UserNames, tt.want) || !slices.Equal(got.Algorithms, []string{"MD5"}) {
			t.Errorf("%s: got %+v, %v; want the user names %v with MD5", tt.name, got, err, tt.want)
		}
	}
}

func TestAnIMSIStandsForItsNumber(t *testing.T) {
	st := stateWith(t, state.Subscriber{IMPI: "00101@example.org", Identities: []state.Identity{
		{URI: "sip:00101@example.org", Barred: true}, {URI: "sip:old@example.org", Barred: true}, {URI: "tel:+4930111"}, {URI: "sip:+4930111@example.org"},
	}})
	for name, want := range map[string]string{"00101": "sip:+4930111@example.org", "old": "sip:old@example.org"} {
		if got, err := mediaUser(st, home.Network{Domain: "example.org"}, api.MediaQuery{Op: api.ShowMailbox, User: name}); got != want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
}
