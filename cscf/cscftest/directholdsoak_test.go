//go:build soak

package cscftest_test

import "testing"

func TestADirectHoldSurvivesEachFailoverAtAnyMessage(t *testing.T) {
	for _, node := range victims {
		sweepHold(t, "INVITE", node)
		sweepHold(t, "UPDATE", node)
	}
}
