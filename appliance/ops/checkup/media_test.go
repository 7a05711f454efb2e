package checkup

import (
	"strings"
	"testing"

	"bellwether/appliance/config"
)

func TestMediaPortsThatOthersUse(t *testing.T) {
	cfg := &config.Config{Voicemail: config.Voicemail{RTPPorts: config.PortRange{Low: 30000, High: 31999}}}
	for ports, want := range map[string]string{
		"10000-19999": "firewalls must allow", "10000 - 30000": "voicemail.rtp_ports", "60000-65535": "ip_local_port_range",
		"10000-39999": "ip_local_port_range and voicemail.rtp_ports", "80-90": "no range", "20000-10000": "no range", "10000": "no range",
	} {
		if f := mediaPorts(cfg, ports, "32768\t60999\n"); !strings.Contains(f.Text, want) {
			t.Errorf("%s: %q, want %q", ports, f.Text, want)
		}
	}
}
