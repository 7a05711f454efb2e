//go:build soak

package cscftest_test

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestEachTranscodedFlowSurvivesAFailoverAtAnyMessage(t *testing.T) {
	for _, f := range flows() {
		if f.name == "a message" || strings.Contains(f.name, "registration") {
			continue
		}
		for _, v := range victims[3:] {
			sweepWithoutCommonCodec(t, f, v, sipmsg.UDP)
		}
		sweepWithoutCommonCodec(t, f, victims[3], sipmsg.TCP)
	}
}
