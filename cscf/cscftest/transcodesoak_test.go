//go:build soak

package cscftest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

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

func TestOneMessageOfATranscodedFlowIsHarmed(t *testing.T) {
	for _, f := range append(flows(), glare()) {
		if f.name == "a message" || strings.Contains(f.name, "registration") {
			continue
		}
		for _, h := range harms {
			run(t, f.name+", "+h.name, func(t *testing.T, c *ims) {
				s := c.stageWithoutCommonCodec(t, f, sipmsg.UDP)
				s.rest = 3 * time.Minute // less than an unanswered session lasts by itself
				for at, total := 0, 0; at <= total; at++ {
					n := &network{at: at, harm: h}
					c.Network(n.carry)
					got := s.play(t, fmt.Sprint("message ", at))
					if at == 0 {
						total = n.n
					}
					if strings.Contains(outcome(s.all[:1]), "488") || c.mediaSessions() != 0 || t.Failed() {
						t.Fatalf("message %d of %d: it ended with%s and %d sessions", at, total, got, c.mediaSessions())
					}
				}
				c.Network(nil)
			})
		}
	}
}
