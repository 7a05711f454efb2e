//go:build !race || soak

package sim

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/machine/virtual"
)

// expectMessages fails unless each caller has left one message, which lacks no more than that.
func (o *officeCalls) expectMessages(most time.Duration) {
	o.c.await("the messages are stored", func() error {
		_, lost, err := o.listen(o.c.t.Context(), o.c.all[0].admin)
		if lost > most {
			o.c.t.Errorf("a message lacks %v of speech, want at most %v", lost, most)
		}
		return err
	})
}

//test:long
func TestCallersWhoGiveUpWhileAllNodesAreDownHaveLeftTheirMessages(t *testing.T) {
	simulate(t, "power cut", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		calls := c.office.begin()
		time.Sleep(time.Second)
		for _, n := range c.all {
			n.powerOff()
		}
		calls.trunk.HangUp()
		for _, k := range calls.messages {
			k.HangUp()
		}
		for _, k := range calls.messages {
			c.t.Log(<-k.ended) // its BYE has timed out
		}
		for _, n := range c.all {
			n.boot()
		}
		calls.expectMessages(300 * ms)
	}, withOffice)
}

func TestADiskThatFillsDuringARecordingLosesNoMessage(t *testing.T) {
	simulate(t, "one node", setup{number(t, "SIM_SEED", 1), 1, methods[0]}, func(c *cluster) {
		calls := c.office.begin()
		fill := func(full bool) {
			for _, folder := range []string{journal, "voicemail"} {
				c.all[0].setDisk(folder, virtual.DiskFault{Full: full})
			}
		}
		fill(true)
		c.must(calls.trunk.end())
		time.Sleep(2 * time.Second)
		for _, k := range calls.messages {
			c.must(k.end())
		}
		time.Sleep(12 * time.Second)
		fill(false)
		calls.expectMessages(100 * ms)
		if n := strings.Count(c.story.String(), "voicemail not stored yet"); n != len(calls.messages) {
			c.t.Errorf("%d lines were logged, want one for each message", n)
		}
	}, withOffice)
}
