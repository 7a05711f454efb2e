//go:build !race || soak

package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/packaging/soak"
)

// natExpires is the default of the setting registration.nat_expires.
const natExpires = 120 * time.Second

// endsConnections names one fault for each way in which phones lose their connections.
var endsConnections = []string{"front killed", "node killed", "node stopped", "node cut from everything"}

// habitsFor chooses the stream phones of a fault. Virtual time costs CPU, so the gate has few
// and quick ones, and the slowest have a test of their own.
func habitsFor(f fault) []phone.Habit {
	switch {
	case soak.Enabled:
		return []phone.Habit{phone.Linphone, phone.JsSIP, phone.PJSUA}
	case slices.Contains(endsConnections, f.name):
		return []phone.Habit{phone.Linphone, phone.JsSIP}
	}
	return nil
}

// Each phone comes back by itself and gets its BYE, with the default settings.
//
//test:long
func TestEveryHabitOutlastsAPowerCut(t *testing.T) {
	seed := number(t, "SIM_SEED", 1)
	simulate(t, "every habit", setup{seed, 3, methods[seed%2]}, func(c *cluster) {
		c.sufferWith(phone.Habits(), fault{name: "node killed, every habit", run: func(s *scene) {
			s.refuses = true // spares two minutes of load
			s.powerCut(s.a)
		}})
	})
}

// sufferWith is suffer, with stream phones of some habits, the slowest last.
func (c *cluster) sufferWith(habits []phone.Habit, f fault) {
	ctx := c.t.Context()
	if len(habits) > 0 {
		c.must(c.crowd.AddStreams(ctx, crowd.Streams{
			Prefix: "stream", Ports: crowd.PortsOf(c.all[0].cfg), Habits: habits, Seed: c.seed + uint64(c.suffered),
			Wait: habits[len(habits)-1].Delay(natExpires) + 30*time.Second,
		}, func(all []api.NewSubscriber) error {
			_, err := c.all[0].admin.ImportSubscribers(ctx, all)
			time.Sleep(pace) // every copy of the cluster state has them
			return err
		}))
	}
	c.suffer(f)
	c.crowd.RemoveStreams(ctx)
}

// streamFailures allows a stream phone the bound of UDP, the delay of its habit, and one
// retransmission of its SYN or of the caller's INVITE.
func streamFailures(v crowd.Verdict, udp time.Duration) []string {
	bound := udp + time.Second
	return v.StreamFailures(func(h phone.Habit) time.Duration { return bound + h.Delay(natExpires) })
}

func printTransports(step string, verdicts []crowd.Verdict) {
	if t := crowd.SumTransports(verdicts...); len(t) > 0 {
		fmt.Printf("\n%s: %s", step, t.Table())
	}
}
