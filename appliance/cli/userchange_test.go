package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

// office returns a node without users, and a way to run commands there.
func office(t *testing.T) (*admintest.Source, func(stdin string, args ...string) result) {
	src := &admintest.Source{State: api.Status{Domain: "example.org", Nodes: []api.Node{{Name: "n1", Service: "192.0.2.11", SIPPort: 5060}, {Name: "w", Witness: true}}}}
	src.Release.Schema = api.ShortNameSchema
	socket := node(t, src)
	return src, func(stdin string, args ...string) result {
		return run(t, Hooks{}, stdin, append(args, "--socket", socket)...)
	}
}

func TestUserAddPrintsAPasswordThatWorks(t *testing.T) {
	src, do := office(t)
	var last api.NewSubscriber
	src.Stored = func(s api.NewSubscriber) { last = s }
	fits := func(r result) {
		t.Helper()
		var got provisioning.Account
		err := json.Unmarshal([]byte(r.out), &got)
		if err != nil || len(got.Password) < 16 || got.User != "21" || !slices.Equal(got.Servers, []string{"192.0.2.11"}) ||
			last.ShortHA1 != provisioning.Algorithms(nil).Credentials("21", "example.org", got.Password) {
			t.Fatalf("the stored password is not that of %+v: %v", r, err)
		}
	}
	fits(do("", "user", "add", "21", "--name", ` Front "desk" `, "--number", "+49305550121", "--class", "national", "--json"))
	if r := do("", "subscriber", "list"); !strings.Contains(r.out, `  Front "desk"  `) {
		t.Errorf("the list lacks the name: %+v", r)
	}
	if r := do("", "user", "services", "21"); !strings.Contains(r.out, "+49305550121") || !strings.Contains(r.out, "national") {
		t.Errorf("number and class are not stored: %+v", r)
	}
	before := last
	if r := do("", "user", "add", "21", "--name", `Front "desk"`); r.code == OK || !strings.Contains(r.err, "21 is already a user") || last.HA1 != before.HA1 {
		t.Errorf("a second addition: %+v", r)
	}
	fits(do("", "user", "set", "21", "--new-password", "--json"))
	if r := do("", "user", "set", "21", "--name", ""); r.out != "21 is stored\n" || strings.Contains(do("", "subscriber", "list").out, "NAME") {
		t.Errorf("the name is not removed: %+v", r)
	}
	if r := do("hush\n", "user", "add", "22", "--password-stdin"); r.code != OK || strings.Contains(r.out, "hush") || !strings.Contains(r.out, "192.0.2.11") {
		t.Errorf("a password of the operator: %+v", r)
	}
}

func TestAnAdditionThatWasCutOffIsCompleted(t *testing.T) {
	src, do := office(t)
	first := api.NewSubscriber{IMPI: "21@example.org", Name: "Anna", Realm: "example.org", Identities: []api.Identity{{URI: "sip:21@example.org"}}, HA1: api.LockedCredentials()}
	if err := src.AddSubscriber(t.Context(), first, false); err != nil {
		t.Fatal(err)
	}
	if r := do("", "user", "add", "21", "--name", "Bert"); r.code == OK {
		t.Errorf("somebody else takes the number: %+v", r)
	}
	if r := do("", "user", "add", "21", "--name", "Anna", "--class", "internal"); r.code != OK || !strings.Contains(r.out, "Password") {
		t.Errorf("the repetition: %+v", r)
	}
}

func TestARefusedUserIsNotStored(t *testing.T) {
	_, do := office(t)
	for want, args := range map[string][]string{
		"the name has 1000 characters":   {"add", "21", "--name", strings.Repeat("ü", 1000)},
		"is not one line of text":        {"add", "21", "--name", "Anna\r\nX-Evil: 1"},
		"quote a name with spaces":       {"add", "21", "--name", "Front", "desk"},
		"a user is of the domain":        {"add", "21@example.com"},
		"class: ":                        {"add", "21", "--class", "first"},
		"public number: ":                {"add", "21", "--number", "soon"},
		"there is no user 21":            {"set", "21", "--name", "Anna"},
		"there is nothing to set":        {"set", "21"},
		"leave it out for a strong one":  {"add", "21", "--password", "hush"},
		"--pin-stdin exclude each other": {"add", "21", "--password-stdin", "--pin-stdin"},
	} {
		if r := do("", append([]string{"user"}, args...)...); r.code == OK || !strings.Contains(r.err, want) || strings.Count(r.err, "\n") != 1 {
			t.Errorf("%.40q: want one line with %q, got %+v", args, want, r)
		}
	}
	if r := do("", "subscriber", "list", "--json"); strings.Contains(r.out, "21") {
		t.Errorf("stored: %s", r.out)
	}
}

func TestThePlanOfARemovalNamesAllThatRefersToTheUser(t *testing.T) {
	_, do := office(t)
	for _, args := range [][]string{
		{"user", "add", "21", "--name", "Anna", "--number", "+49305550121"}, {"user", "add", "22", "--class", "internal"},
		{"user", "set", "22", "--forward-busy", "21"}, {"group", "set", "60", "--members", "21,22"},
	} {
		if r := do("", args...); r.code != OK {
			t.Fatalf("%q: %+v", args, r)
		}
	}
	r := do("", "user", "remove", "21", "--dry-run")
	for _, want := range []string{"(Anna)", "route +49305550121: callee", "group 60: member", "user 22@example.org: target of a forwarding"} {
		if !strings.Contains(r.out, want) {
			t.Errorf("the plan lacks %q: %+v", want, r)
		}
	}
}
