package checkup

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/stream"
)

// media checks the relay's port range: the cluster's if the node runs, else the default.
func media(cfg *config.Config) Finding {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	ports := state.DefaultMediaPorts
	settings, _ := api.New(cfg.AdminSocket()).Settings(ctx)
	for _, s := range settings {
		if s.Name == state.MediaPortsSetting {
			ports = s.Value
		}
	}
	return mediaPorts(cfg, ports, ephemeralPorts())
}

// pnMedia checks the relay's range of a PN, which is fixed.
func pnMedia() Finding {
	f := mediaPorts(new(config.Config), fmt.Sprintf("%d-%d", stream.RingRelayPorts.Low, stream.RingRelayPorts.High), ephemeralPorts())
	if f.Result != OK {
		f.Do = "change the kernel's range"
	}
	return f
}

func ephemeralPorts() string {
	ephemeral, _ := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range") // if unreadable, nothing overlaps
	return string(ephemeral)
}

func mediaPorts(cfg *config.Config, ports, ephemeral string) Finding {
	var kernel config.PortRange
	_, _ = fmt.Sscan(ephemeral, &kernel.Low, &kernel.High)
	low, high, err := state.ParseMediaPorts(ports)
	if err != nil {
		return failure("media", err, "")
	}
	var overlaps []string
	for _, other := range []struct {
		name string
		config.PortRange
	}{{"net.ipv4.ip_local_port_range", kernel}, {"webcall.rtp_ports", cfg.WebCall.RTPPorts}, {"voicemail.rtp_ports", cfg.Voicemail.RTPPorts}} {
		if low <= int(other.High) && high >= int(other.Low) {
			overlaps = append(overlaps, other.name)
		}
	}
	if len(overlaps) > 0 {
		return Finding{"media", Warning, fmt.Sprintf("the relay's ports %s overlap %s, so a call may have no sound", ports, strings.Join(overlaps, " and ")),
			"change the other range, or run 'bellwether settings set media.ports LOW-HIGH'"}
	}
	return Finding{What: "media", Result: OK, Text: "the relay uses UDP " + ports + "; firewalls must allow it"}
}
