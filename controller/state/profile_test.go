package state

import (
	"strings"
	"testing"
)

func TestARefusedProfileChangesNothing(t *testing.T) {
	user := func(impi, uri string) *Subscriber { return &Subscriber{IMPI: impi, Identities: []Identity{{URI: uri}}} }
	before, _ := New().Apply(7, []Command{
		{PutProfile: &PutProfile{Profile: Profile{Name: "a", XML: "1"}, Subscriber: user("a", "sip:a@x")}},
		{PutProfile: &PutProfile{Profile: Profile{Name: "s", XML: "1", PSIs: []string{"sip:s@x"}, Wildcards: []string{"sip:!.*!@x"}}}},
	})
	for _, tt := range []struct {
		name string
		put  PutProfile
		want Code
	}{
		{"an unknown subscriber", PutProfile{Profile: Profile{Name: "b", XML: "2"}}, NotFound},
		{"an old revision", PutProfile{Profile: Profile{Name: "a", Revision: 6}, IfRevision: true, Subscriber: user("a", "sip:b@x")}, Conflict},
		{"another subscriber's identity", PutProfile{Profile: Profile{Name: "b", XML: "2"}, Subscriber: user("b", "sip:a@x")}, Conflict},
		{"an identity that is a PSI", PutProfile{Profile: Profile{Name: "b"}, Subscriber: user("b", "sip:s@x")}, Conflict},
		{"an IMPI that has PSIs", PutProfile{Profile: Profile{Name: "s"}, Subscriber: user("s", "sip:b@x")}, Conflict},
		{"a PSI that is an identity", PutProfile{Profile: Profile{Name: "b", XML: "2", PSIs: []string{"sip:a@x"}}}, Conflict},
		{"another profile's wildcard", PutProfile{Profile: Profile{Name: "b", XML: "2", Wildcards: []string{"sip:!.*!@x"}}}, Conflict},
		{"a subscriber of another name", PutProfile{Profile: Profile{Name: "a"}, Subscriber: user("b", "sip:b@x")}, Invalid},
		{"too much XML", PutProfile{Profile: Profile{Name: "a", XML: strings.Repeat("x", maxProfileSize+1)}}, Invalid},
	} {
		t.Run(tt.name, func(t *testing.T) {
			after, results := before.Apply(8, []Command{{PutProfile: &tt.put}})
			if err := results[0].Err; err == nil || err.Code != tt.want {
				t.Errorf("got %v, want %s", err, tt.want)
			}
			if name := tt.put.Profile.Name; !after.SameSubscribers(before) || after.Profile(name) != before.Profile(name) {
				t.Error("the state has changed")
			}
		})
	}
	after, _ := before.Apply(8, []Command{
		{RemoveSubscriber: &RemoveSubscriber{IMPI: "a"}},
		{PutProfile: &PutProfile{Profile: Profile{Name: "s", Revision: 7}, IfRevision: true}},
	})
	if _, psi := after.MatchPSI("sip:s@x"); psi != nil || after.HasProfiles() {
		t.Errorf("after the removals: got PSI %v, profiles %v", psi, after.HasProfiles())
	}
}
