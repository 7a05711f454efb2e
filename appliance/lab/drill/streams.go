package drill

import (
	"context"
	"math/rand/v2"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
)

// addStreams adds phones on TCP, TLS and WebSocket. A firewall or tls.trunks may keep them
// out, and the drill then goes on without them.
func (d *drill) addStreams(ctx context.Context, phones *crowd.Crowd) {
	if len(d.Streams) == 0 {
		return
	}
	s := crowd.Streams{Prefix: d.prefix + "s", Ports: d.Streams, Habits: d.habits, Seed: rand.Uint64(), Wait: crowd.BriefWait}
	if s.Habits == nil {
		s.Habits = phone.Habits()
	}
	err := phones.AddStreams(ctx, s, func(all []api.NewSubscriber) error {
		d.Say("Adding %d more, to measure phones on connections behind a NAT ...", len(all))
		for _, s := range all {
			d.impis = append(d.impis, s.IMPI)
			d.tell(wordSubscriber, s.IMPI)
		}
		_, err := d.Admin.ImportSubscribers(ctx, all)
		return err
	})
	if err != nil {
		d.Say("Only the outage on UDP is measured: %v", err)
	}
}
