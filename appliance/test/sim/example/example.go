// Package example applies the files of packaging/examples to a simulated cluster or ring, and plays
// the provider that they name.
//
// It starts no system, and changes no line of a file. A fault fails the test.
package example

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

// Password is that of every account at the Provider, and of every user for whom a file has none.
const Password = "the example's password"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Apply does what config apply --new-passwords does, with Password in each of the files of secrets.
// The plan must name no risk, and a second one no change.
func Apply(t *testing.T, c *api.Client, name string, secrets ...string) {
	t.Helper()
	ctx, dir := t.Context(), t.TempDir()
	for _, secret := range secrets {
		must(t, os.WriteFile(filepath.Join(dir, secret), []byte(Password+"\n"), 0o600))
	}
	text, err := os.ReadFile(name)
	must(t, err)
	file, err := configfile.Parse(name, text)
	must(t, err)
	st, err := c.Status(ctx)
	must(t, err)
	warnings, err := file.Resolve(&configfile.Local{Dir: dir}, st.Domain)
	must(t, err)

	request := api.ConfigRequest{Config: file.Config}
	plan, err := c.PlanConfig(ctx, request)
	must(t, err)
	if len(warnings)+len(plan.Problems)+len(plan.Risks) > 0 {
		t.Fatalf("%s has the warnings %q, and the plan %+v", name, warnings, plan)
	}
	request.Basis = plan.Basis
	_, err = c.ApplyConfig(ctx, request, func(api.ConfigProgress) {})
	must(t, err)
	for _, m := range plan.Missing {
		if m.Kind != "user" || m.Field != "password" {
			t.Fatalf("%s lacks the secret %+v", name, m)
		}
		user := api.NewSubscriber{IMPI: api.QualifiedIMPI(m.Name, st.Domain), Realm: st.Domain}
		provisioning.Algorithms{}.SetPassword(&user, Password)
		_, err = c.MergeSubscribers(ctx, []api.SubscriberUpdate{{NewSubscriber: user}}, false, nil)
		must(t, err)
	}

	time.Sleep(5 * time.Second) // every node has the changes, and the trunks have registered
	plan, err = c.PlanConfig(ctx, api.ConfigRequest{Config: file.Config})
	must(t, err)
	if len(plan.Problems)+len(plan.Changes)+len(plan.Missing) > 0 {
		t.Fatalf("a second apply of %s has the plan %+v", name, plan)
	}
}
