package webcalls_test

import (
	"strings"
	"testing"

	"bellwether/tui/viewtest"
)

func TestAStandaloneNodeShowsNoBalancer(t *testing.T) {
	c := viewtest.Small()
	c.Status.Nodes, c.Status.Workers = c.Status.Nodes[:1], c.Status.Workers[:1]
	c.Status.Nodes[0].Address, c.Status.Workers[0].Kind = "127.0.0.1:17400", "webcall"
	s, _ := open(t, &c, busy())
	shows(t, s, c, "This machine", "CONNECTIONS")
	if got := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[1]), "\n"); strings.Contains(got, "REDIRECTED") {
		t.Error(got)
	}
}
