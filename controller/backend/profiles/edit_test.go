package profiles_test

import (
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

func TestTheLaterOfTwoConcurrentChangesIsRefused(t *testing.T) {
	source, owner := new(admintest.Source), api.IFCOwner{Kind: api.IFCOfUser, Name: "alice"}
	for _, profile := range []string{"a new profile", "a stored profile"} {
		first, second := source.FilterCriteria(), source.FilterCriteria()
		if _, err := first.AddIFC(t.Context(), api.NewIFC{Owner: owner, Server: "sip:192.0.2.7"}); err != nil {
			t.Fatal(err)
		}
		if _, err := second.AddIFC(t.Context(), api.NewIFC{Owner: owner, Server: "sip:192.0.2.8"}); err == nil {
			t.Errorf("%s: the second change overwrote the first", profile)
		}
	}
}
