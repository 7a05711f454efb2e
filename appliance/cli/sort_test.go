package cli

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

func TestListsAreSortedByAnyColumn(t *testing.T) {
	src := &admintest.Source{}
	for i, name := range []string{"bob", "carol", "alice"} {
		uri := "sip:" + name + "@example.test"
		if err := src.AddSubscriber(t.Context(), api.NewSubscriber{IMPI: name, Identities: []api.Identity{{URI: uri}}}, false); err != nil {
			t.Fatal(err)
		}
		src.Registered = append(src.Registered, api.User{Identity: uri, IMPI: name, SCSCF: api.Serving{Home: []string{"s2", "s3", "s1"}[i]}})
		src.CallList = append(src.CallList, api.Call{CallID: name + "@1", From: uri, To: "sip:x@example.test", Started: at(i).Add(time.Hour)})
	}
	socket := node(t, src)
	for command, want := range map[string]string{
		"user list":                           "alice bob carol",
		"user list --sort -impi":              "carol bob alice",
		"user list --sort=s-cscf":             "alice bob carol",
		"subscriber list --sort -identities":  "carol bob alice",
		"call list":                           "bob carol alice",
		"call list --newest":                  "alice carol bob",
		"call list --sort from":               "alice bob carol",
		"call list --newest --sort from":      "alice bob carol", // the last one counts
		"call list --sort -call-id --limit 2": "carol bob",
	} {
		r := run(t, Hooks{}, "", append(strings.Fields(command), "--socket", socket)...)
		var got []string
		for line := range strings.Lines(r.out) {
			for _, name := range []string{"alice", "bob", "carol"} {
				if strings.Contains(line, name) {
					got = append(got, name)
				}
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s lists %v, want %s: %+v", command, got, want, r)
		}
	}
	run(t, Hooks{}, "", "call", "list", "--sort", "users", "--socket", socket).is(t, "",
		"bellwether: the list cannot be sorted by \"users\"; write call-id, from, to, state, started or workers, with a leading - to reverse the order\n", Failed)
}
