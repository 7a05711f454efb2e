//go:build integration || soak

package chaos

import (
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/packaging/soak"
)

// natExpires is the default of the setting registration.nat_expires.
const natExpires = 120 * time.Second

// addStreams adds phones on TCP, TLS and WebSocket with some habits, the slowest last.
func (b *bed) addStreams(seed uint64, habits ...phone.Habit) {
	b.Helper()
	cfg, err := config.Load(b.Nodes[0].ConfigFile())
	if err != nil {
		b.Fatal(err)
	}
	s := crowd.Streams{
		Prefix: "stream", Ports: crowd.PortsOf(cfg), Habits: habits, Seed: seed,
		Wait: habits[len(habits)-1].Delay(natExpires) + soak.Timeout(20*time.Second),
	}
	if err := b.crowd.AddStreams(b.Context(), s, func(all []api.NewSubscriber) error {
		_, err := b.Nodes[0].Admin.ImportSubscribers(b.Context(), all)
		return err
	}); err != nil {
		b.Fatal(err)
	}
}

// streamFailures allows a stream phone the delay of its habit, and the outage on UDP as
// retransmissions at doubling intervals find it.
func streamFailures(v crowd.Verdict) []string {
	return v.StreamFailures(func(h phone.Habit) time.Duration {
		return soak.Timeout(h.Delay(natExpires) + 2*v.Outage + 2*time.Second)
	})
}

// unplug is unplugged without a verdict on the node's return.
func (b *bed) unplug(i int) fault {
	f := b.unplugged(i)
	f.parts = f.parts[:1]
	return f
}
