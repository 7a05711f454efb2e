//go:build soak

package sim

import (
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
)

func TestANodeLeavesWithoutWaitingForTheRefreshesOfHandsets(t *testing.T) {
	simulateChanges(t, "handsets", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		leaver, survivors := c.all[2], c.all[:2]
		all := c.all
		c.all = survivors // as proxies
		handsets := c.openHandsets(12)
		c.all = all
		var asked []chan *sipmsg.Message
		for _, h := range handsets {
			m := h.request("SUBSCRIBE", "sip:"+h.number+"@"+domain)
			m.Add(sipmsg.Event, "reg")
			m.Add(sipmsg.Contact, "<sip:"+h.local.String()+">")
			if status := h.transact(m).Status(); status != 200 {
				c.t.Fatalf("the SUBSCRIBE gets %d", status)
			}
			asked = append(asked, h.await("deactivated"))
		}
		c.reprovision(survivors)
		c.must(c.crowd.Settle(c.t.Context()))
		time.Sleep(time.Minute)

		c.must(survivors[0].run(api.PlanRequest{Kind: api.NodeRemove, Target: leaver.name, Force: true}))
		time.Sleep(5 * time.Second)
		moved := 0
		for i, h := range handsets {
			if len(asked[i]) > 0 {
				h.registerFor(600000)
				moved++
			}
		}
		if moved == 0 || moved == len(handsets) {
			c.t.Fatalf("%d of %d handsets were asked, want those of one node", moved, len(handsets))
		}
		c.delist(leaver)
		(&scene{cluster: c}).moveUsersOff(leaver) // the other phones
		c.await("the node is removed", c.removal(leaver))
		for i, h := range handsets {
			h.text(handsets[(i+1)%len(handsets)].number)
		}
		c.judgeTexts(handsets)
	})
}
