//go:build !race || soak

package sim

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/state"
)

// member returns a registered phone that plays a tone.
func (c *cluster) member(user string, hz int) *phone.Phone {
	const password = "simulated"
	_, err := c.all[0].admin.ImportSubscribers(c.t.Context(), crowd.Config{Domain: domain, Password: password, Users: []string{user}}.Subscribers())
	c.must(err)
	p, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: c.phones.Start(user)}, AOR: "sip:" + user + "@" + domain, Password: password, Domain: domain,
		LocalIP: address(100), Proxy: c.all[0].proxy(), ToneHz: hz, MaxCalls: 8,
	})
	c.must(err)
	c.must(p.Register(c.t.Context()))
	return p
}

func TestRoomsAreSpreadOverTheVoicemailWorkersAndOutliveTheirNode(t *testing.T) {
	simulate(t, "rooms", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		ctx, admin, o := c.t.Context(), c.all[0].admin, office{c: c}
		c.set(state.MediaRelaySetting, state.RelayNever)
		low, high := c.member("low", 600), c.member("high", 900)
		defer low.Close()
		defer high.Close()
		hears := map[*officeCall]float64{}
		for n := 70; n < 74; n++ {
			room := strconv.Itoa(n)
			_, err := admin.SetRoom(ctx, api.RoomChange{Number: room}) // the first adds the workers
			c.must(err)
			hears[o.call(low, "sip:"+room+"@"+domain, 0)] = 900
			hears[o.call(high, "sip:"+room+"@"+domain, 0)] = 600
		}
		time.Sleep(4 * time.Second)
		second, err := admin.Worker(ctx, "v2") // it has no mailboxes
		c.must(err)
		c.named(second.Node).powerOff()
		time.Sleep(3 * time.Second)
		for k := range hears {
			k.HangUp()
		}
		var gaps []time.Duration
		for k, hz := range hears {
			if err := <-k.ended; err != nil || k.result.ToneHz != hz || !k.result.ToneHeard {
				c.t.Errorf("want %v Hz, got %+v, %v", hz, k.result, err)
			}
			gaps = append(gaps, k.result.Talk-time.Duration(k.result.RTPReceived)*20*ms)
		}
		if c.t.Log("gaps:", gaps); slices.Min(gaps) > 100*ms || slices.Max(gaps) < 100*ms || slices.Max(gaps) > 1500*ms {
			c.t.Error("want some rooms without a gap, and the others with one of at most 1.5 s")
		}
	})
}

func TestAConferenceGetsItsCallersWhileAWorkerIsAddedAndDrained(t *testing.T) {
	simulate(t, "rooms", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		n, o := c.all[0], office{c: c}
		c.set(state.MediaRelaySetting, state.RelayNever)
		low, high := c.member("low", 600), c.member("high", 900)
		defer low.Close()
		defer high.Close()
		c.addWorker("v1", state.Voicemail, "n1")
		c.addWorker("v2", state.Voicemail, "n2")
		first := map[string]*officeCall{}
		for _, room := range []string{"83", "84"} { // which the hash gives to a third worker
			_, err := n.admin.SetRoom(c.t.Context(), api.RoomChange{Number: room})
			c.must(err)
			first[room] = o.call(low, "sip:"+room+"@"+domain, 0)
		}
		meet := func() {
			time.Sleep(3 * time.Second)
			var second []*officeCall
			for room := range first {
				second = append(second, o.call(high, "sip:"+room+"@"+domain, 2*time.Second))
			}
			for _, k := range second {
				if err := <-k.ended; err != nil || k.result.ToneHz != 600 {
					c.t.Errorf("the second caller does not hear the first: %+v, %v", k.result, err)
				}
			}
		}
		c.addWorker("v9", state.Voicemail, c.all[2].name)
		meet()
		for room, k := range first { // so that they begin anew at v9
			k.HangUp()
			c.must(<-k.ended)
			first[room] = o.call(low, "sip:"+room+"@"+domain, 0)
		}
		c.must(n.carryOut(api.WorkerDrain, "v9"))
		meet()
		if err := n.carryOut(api.WorkerRemove, "v9"); err == nil || !strings.Contains(err.Error(), "still has") {
			c.t.Errorf("the removal of a worker with conferences gets %v", err)
		}
		for _, k := range first {
			k.HangUp()
			c.must(<-k.ended)
		}
	})
}
