//go:build soak

package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/filestore"
)

func TestAudioFilesFollowThePairAndPageOnce(t *testing.T) {
	simulateAlarms(t, 3, func(c *cluster) {
		greeting := api.MailboxChange{Greeting: wav.Encode(make([]int16, 200_000))}
		added := c.all[0].addWithMailbox(greeting).AddedWorkers
		home, standby := c.named(added[0].Node), c.named(added[1].Node)
		record := func(at *node) {
			_, err := at.admin.SetMailbox(c.t.Context(), "1001", greeting)
			c.must(err)
		}
		mirrored := func() error {
			if want, got := standby.audioFiles(), home.audioFiles(); len(want) != 1 || !slices.Contains(got, want[0]) {
				return fmt.Errorf("%v has %q, and %v has %q", home, got, standby, want)
			}
			return nil
		}
		c.await("the pair is in sync", c.healthy)
		c.await("the first greeting is copied", mirrored)
		record(home)
		c.must(mirrored())

		standby.setDisk(filestore.Folder, virtual.DiskFault{Full: true})
		record(home)
		time.Sleep(45 * time.Second)
		c.paged()
		third := c.named(added[2].Node)
		third.setDisk(filestore.Folder, virtual.DiskFault{Full: true})
		record(home)
		time.Sleep(45 * time.Second)
		c.paged("voicemail_one_copy")
		third.setDisk(filestore.Folder, virtual.DiskFault{})
		standby.setDisk(filestore.Folder, virtual.DiskFault{})
		c.await("the standby has caught up", mirrored)
		time.Sleep(5 * time.Second)

		standby.powerOff()
		record(home) // while the standby still counts as in sync
		c.restart(45*time.Second, standby)
		c.paged("node_down:" + standby.name)
		c.giveBack()

		home.shutDown()
		time.Sleep(time.Second)
		record(standby)
		c.restart(45*time.Second, home)
		c.giveBack()
		time.Sleep(time.Minute)
		c.await("the home worker has the new greeting, and the standby no old one", mirrored)
		c.paged()
	})
}
