package simulate

import (
	"testing"
	"time"
)

func TestOnlyPlainInsideCallsAreInTheKernel(t *testing.T) {
	traffic := Traffic{Talk: 80 * time.Second, Voicemail: 0.5, Trunk: 0.5, Relayed: 0.5, Transcoded: 0.25}
	got := traffic.media(2, true, MediaCosts{Go: 2, Kernel: 1, Transcoded: 100, Voicemail: 1000})
	want := Media{Relayed: 90, Kernel: 15, Trunk: 40, Transcoded: 15, Voicemail: 30, Cores: 150 + 15 + 1500 + 30_000, Ports: 720, Mbit: got.Mbit}
	if got != want || int(got.Mbit) != 22 {
		t.Errorf("got %+v, want %+v with 22.8 Mbit/s", got, want)
	}
}

// Each subscriber makes a call a second, on four nodes.
func TestMediaCanBeTheFirstLimit(t *testing.T) {
	relayed, trunk := Traffic{Talk: time.Second, Relayed: 1}, Traffic{Talk: 18 * time.Second, Trunk: 1}
	for name, tt := range map[string]struct {
		traffic Traffic
		change  func(*Machine, *Costs)
		want    Limit
	}{
		"the relay takes CPU":             {relayed, func(_ *Machine, c *Costs) { c.Media.Go = 0.5 }, Limit{"CPU", 24}},
		"the kernel takes less":           {relayed, func(m *Machine, c *Costs) { m.Kernel, c.Media = true, MediaCosts{Go: 0.5, Kernel: 0.125} }, Limit{"CPU", 96}},
		"ports move with their address":   {relayed, func(m *Machine, _ *Costs) { m.Ports = 80 }, Limit{"media ports", 40}},
		"a link also carries a partner":   {relayed, func(m *Machine, _ *Costs) { m.Mbit = 10 }, Limit{"bandwidth", 105}},
		"one IBCF has all trunk calls":    {trunk, func(*Machine, *Costs) {}, Limit{"trunk calls at the IBCF", 1000}},
		"one node has their signalling":   {trunk, func(_ *Machine, c *Costs) { c.Trunk = time.Second }, Limit{"CPU", 6}},
		"media servers admit by cores":    {Traffic{Voicemail: 1}, func(*Machine, *Costs) {}, Limit{"voicemail calls", 20}},
		"one pair lists all the messages": {Traffic{Voicemail: 1e-6, Messages: 100}, func(*Machine, *Costs) {}, Limit{"voicemail storage", 11453}},
		"codecs get half of the cores": {Traffic{Talk: time.Second, Relayed: 1, Transcoded: 1},
			func(_ *Machine, c *Costs) { c.Media.Transcoded = 0.5 }, Limit{"transcoding", 12}},
	} {
		m, c := Machine{Cores: 6, Memory: 1 << 40, Use: 1, Ports: 64000, Mbit: 1e6}, Costs{}
		tt.change(&m, &c)
		if got := Limits(4, Load{Calls: 3600, Peak: 1, Traffic: tt.traffic}, m, c)[0]; got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}
