package cscftest_test

import (
	"slices"
	"testing"

	"bellwether/controller/state"
)

func TestTheSuccessorKnowsTheConnectionOfATrunk(t *testing.T) {
	runTrunks(t, "after an OPTIONS over it", func(t *testing.T, c *ims) {
		provider := c.trunk(1, state.Trunk{})
		provider.Reconnect("198.51.100.1:40000")
		provider.Call("OPTIONS", "sip:ims.test")
		provider.Expect(200, "OPTIONS")
		c.failOverWithout()
		if got := c.p[0].BusyFlows(); !slices.Contains(got, provider.Flow) {
			t.Errorf("the flows to probe are %v, without %v", got, provider.Flow)
		}
	})
}
