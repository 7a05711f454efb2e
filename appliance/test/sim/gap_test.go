//go:build !race || soak

package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/machine/virtual"
)

func TestAPowerCutOnAFullDiskNamesTheGap(t *testing.T) {
	simulate(t, "gap", setup{1, 1, methods[0]}, func(c *cluster) {
		o, n := c.openSmallOffice(), c.all[0]
		filled := time.Now()
		setDisks(fullDisk, n)
		c.must(o.call(o.alice, "bob", 3*time.Second))
		n.kill(worker)
		time.Sleep(4 * time.Second)
		c.wantDiskAlarms(c.all, "disk_full", n)

		n.powerOff()
		setDisks(virtual.DiskFault{}, n)
		for range 2 { // the alarm outlasts a restart
			n.boot()
			time.Sleep(5 * time.Second)
			c.wantDiskAlarms(c.all, "records_lost", n)
			if st, err := n.status(); !strings.Contains(fmt.Sprint(st.Alarms), "from "+filled.UTC().Format("2006-01-02 15:04:")) {
				c.t.Fatalf("the alarms are %v, %v; want the time since %v", st.Alarms, err, filled)
			}
			n.powerOff()
		}
		n.boot()
		c.await("the node has started", c.healthy)
	})
}
