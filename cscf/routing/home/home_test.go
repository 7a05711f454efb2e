package home

import (
	"net/netip"
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

var network = Network{Domain: "ims.test", Aliases: []string{"pbx.test", "[2001:db8::9]"}}

func cluster(t testing.TB) *state.State {
	var subscribers []state.Subscriber
	for _, uri := range []string{"sip:1002@ims.test", "tel:55;phone-context=ims.test", "tel:+4930111", "sip:old@192.0.2.11", "sip:*97@ims.test"} {
		subscribers = append(subscribers, state.Subscriber{IMPI: uri, Identities: []state.Identity{{URI: uri}}})
	}
	st, results := state.New().Apply(1, []state.Command{
		{PutNode: &state.Node{Name: "a", Service: netip.MustParseAddr("192.0.2.11"), P: 5060}},
		{PutSubscribers: &state.PutSubscribers{Subscribers: subscribers}},
	})
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	return st
}

func TestIdentityAndTarget(t *testing.T) {
	st := cluster(t)
	for _, tc := range []struct{ uri, identity, target string }{
		{"sip:1002@ims.test;x=y", "sip:1002@ims.test", "sip:1002@ims.test;x=y"},
		{"sip:1002@192.0.2.11:5060;transport=tcp", "sip:1002@ims.test", "sip:1002@ims.test;transport=tcp"},
		{"sips:bob@PBX.test.", "sip:bob@ims.test", "sips:bob@ims.test"},
		{"sip:bob@[2001:DB8:0::9]", "sip:bob@ims.test", "sip:bob@ims.test"},
		{"sip:old@192.0.2.11", "sip:old@192.0.2.11", "sip:old@ims.test"},
		{"sip:1002@other.test", "sip:1002@other.test", "sip:1002@other.test"},
		{"sips:1002;phone-context=ims.test@ims.test;user=phone", "sip:1002@ims.test", "sips:1002@ims.test"},
		{"sips:55@ims.test", "tel:55;phone-context=ims.test", "sips:55@ims.test"},
		{"sip:55@ims.test", "tel:55;phone-context=ims.test", "tel:55;phone-context=ims.test"},
		{"sip:1002;phone-context=4930111@4930111;user=phone", "sip:1002@ims.test", "sip:1002@ims.test"},
		{"sip:1002@55", "sip:1002@55", "sip:1002@55"},
		{"tel:*97", "sip:*97@ims.test", "sip:*97@ims.test"},
		{"tel:1002;phone-context=+4930", "tel:1002;phone-context=+4930", "tel:1002;phone-context=+4930"},
		{"sip:%2B4930111@pbx.test", "tel:+4930111", "tel:+4930111"},
		{"sip:pbx.test", "", "sip:ims.test"},
		{"urn:service:sos", "", "urn:service:sos"},
	} {
		if got, _ := network.Identity(st, tc.uri); got != tc.identity {
			t.Errorf("identity of %s: got %q, want %q", tc.uri, got, tc.identity)
		}
		if got := network.Target(st, tc.uri); got != tc.target {
			t.Errorf("target of %s: got %q, want %q", tc.uri, got, tc.target)
		}
	}
}

// A Request-URI stays a URI, and a sips URI stays one.
func FuzzTarget(f *testing.F) {
	st := cluster(f)
	f.Add("sips:10-02;phone-context=pbx.test@192.0.2.11;user=phone")
	f.Add("tel:55")
	f.Fuzz(func(t *testing.T, uri string) {
		target := network.Target(st, uri)
		before, wasErr := sipmsg.ParseURI(uri)
		if _, err := sipmsg.ParseURI(target); (err == nil) != (wasErr == nil) {
			t.Errorf("%q becomes %q: %v", uri, target, err)
		}
		if before.Scheme == "sips" && !strings.HasPrefix(strings.ToLower(target), "sips:") {
			t.Errorf("%q becomes %q", uri, target)
		}
	})
}
