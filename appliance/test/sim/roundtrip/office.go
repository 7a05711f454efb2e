package roundtrip

import (
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
	"bellwether/packaging/examples"
)

// Office applies the unchanged example of an office to an empty system. It must leave no
// difference, and give the phones of the cluster, or of this PN, a way to 112.
func Office(t *testing.T, c *api.Client) {
	s := newSystem(t, c)
	if n := strings.Count(examples.Office, "\n"); n > 70 {
		t.Errorf("the example has %d lines, want at most 70", n)
	}
	file := must(configfile.Parse("office.yaml", []byte(examples.Office)))
	must(file.Resolve(&configfile.Local{Dir: t.TempDir()}, s.domain))
	request := api.ConfigRequest{Config: file.Config}
	if p := s.plan(request, examples.Office); len(p.Risks) > 0 {
		t.Errorf("the plan has the risks %q", p.Risks)
	}
	s.run(request, -1, examples.Office)
	// The simulation has no such provider, so its trunk is down.
	ofTheFile := func(p api.EmergencyProblem) bool { return p.Kind != "trunks_down" }
	access := must(c.EmergencyAccess(t.Context()))
	if len(access.Sites) == 0 || !slices.Contains(access.Sites[0].Numbers, "112") || slices.ContainsFunc(access.Problems, ofTheFile) {
		t.Errorf("the way to the emergency services is %+v", access)
	}
	if p := s.plan(request, examples.Office); len(p.Changes) > 0 {
		t.Errorf("a second apply has the changes %+v", p.Changes)
	}
}
