package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/simulate"
)

// capacityMediaFlags adds the flags about media to simulate capacity, and returns their check.
func capacityMediaFlags(cmd *cobra.Command, t *simulate.Traffic, m *simulate.Machine, c *simulate.Costs) (check func() error) {
	numbers := []struct {
		name      string
		value     *float64
		low, high float64
		usage     string
	}{
		{"voicemail", &t.Voicemail, 0, 1, "`SHARE` of the calls that go to voicemail"},
		{"trunk", &t.Trunk, 0, 1, "`SHARE` of the conversations that use a trunk"},
		{"relayed", &t.Relayed, 0, 1, "`SHARE` of the inside conversations that are relayed"},
		{"transcoded", &t.Transcoded, 0, 1, "`SHARE` of the trunk and relayed conversations that are transcoded"},
		{"messages", &t.Messages, 0, 100, "mean `NUMBER` of voice messages that a subscriber keeps"},
		{"bandwidth", &m.Mbit, 1, 1e6, "`MBIT`/s of a node, in each direction"},
		{"relay-cpu", &c.Media.Go, 0, 1, "`SHARE` of a core for a call that is relayed in Go"},
		{"kernel-cpu", &c.Media.Kernel, 0, 1, "`SHARE` of a core for a call that is relayed in the kernel"},
		{"transcoding-cpu", &c.Media.Transcoded, 0, 1, "`SHARE` of a core for transcoding a call"},
		{"voicemail-cpu", &c.Media.Voicemail, 0, 1, "`SHARE` of a core for a call at the media server"},
	}
	f := cmd.Flags()
	for _, n := range numbers {
		f.Float64Var(n.value, n.name, *n.value, n.usage)
	}
	f.DurationVar(&t.Talk, "talk", t.Talk, "mean `TIME` of a conversation")
	f.DurationVar(&c.Trunk, "trunk-cpu", c.Trunk, "CPU `TIME` of a trunk call's signalling at the IBCF")
	f.IntVar(&m.Ports, "media-ports", m.Ports, "`NUMBER` of ports in media.ports")
	f.BoolVar(&m.Kernel, "kernel", m.Kernel, "the nodes forward plain RTP in the kernel")
	return func() error {
		for _, n := range numbers {
			if within := *n.value >= n.low && *n.value <= n.high; !within { // also NaN
				return usagef("--%s is out of range; write a number from %.0f to %.0f", n.name, n.low, n.high)
			}
		}
		switch {
		case t.Talk < 0 || t.Talk > 24*time.Hour:
			return usagef("--talk is out of range; write a time up to 24h, such as 3m")
		case c.Trunk < 0:
			return usagef("--trunk-cpu is negative; write a time such as 1ms")
		case m.Ports < 8 || m.Ports > 64512:
			return usagef("--media-ports is out of range; write a number from 8 to 64512")
		}
		return nil
	}
}

func (a *app) printCapacityMedia(plans []simulate.Plan, l simulate.Traffic, m simulate.Machine) error {
	_, _ = fmt.Fprintf(a.out, "\nCalls at once, on nodes with %.0f Mbit/s and %d media ports. %.3g %% of the calls go to voicemail.\n"+
		"The others last %v: %.3g %% use a trunk, %.3g %% of the rest are relayed, %.3g %% of both are transcoded.\n"+
		"Trunks are assumed to have --spread-media; the calls of a pinned one are all at one node.\n\n",
		m.Mbit, m.Ports, 100*l.Voicemail, l.Talk, 100*l.Trunk, 100*l.Relayed, 100*l.Transcoded)
	t := a.table(a.out, "SUBSCRIBERS", "RELAYED", "IN KERNEL", "TRUNK", "TRANSCODED", "VOICEMAIL", "MBIT/S", "CORES")
	whole := func(f float64) string { return fmt.Sprintf("%.0f", f) }
	for _, p := range plans {
		at := p.Media
		t.add(fmt.Sprint(p.Subscribers), whole(at.Relayed), whole(at.Kernel), whole(at.Trunk), whole(at.Transcoded), whole(at.Voicemail), whole(at.Mbit), fmt.Sprintf("%.1f", at.Cores))
	}
	return t.end()
}
