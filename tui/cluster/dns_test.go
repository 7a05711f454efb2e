package cluster

import (
	"testing"

	"bellwether/tui/viewtest"
)

func TestDNSRecordsAreShown(t *testing.T) {
	c := viewtest.Small()
	for i := range c.Status.Nodes {
		c.Status.Nodes[i].SIPPort = 5060
	}
	viewtest.Golden(t, "dns", DNS{}, c)
}
