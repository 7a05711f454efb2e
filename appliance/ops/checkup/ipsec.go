package checkup

import (
	"context"
	"slices"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/espdev"
	"bellwether/controller/api"
)

// ipsec finds nothing unless the node runs, with IPsec.
func ipsec(cfg *config.Config) []Finding {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	settings, _ := api.New(cfg.AdminSocket()).Settings(ctx)
	return ipsecFindings(settings, espdev.Interfaces())
}

func ipsecFindings(settings []api.Setting, interfaces []string) []Finding {
	switch {
	case !slices.ContainsFunc(settings, func(s api.Setting) bool { return s.Name == "ipsec.mode" && s.Value != "off" }):
		return nil
	case len(interfaces) == 0:
		return []Finding{{"ipsec", Failed, "IPsec is on, but this machine has no interface for ESP",
			"run 'systemctl enable --now bellwether-esp.socket'; 'bellwether alarm list' names any other cause"}}
	}
	return []Finding{{What: "ipsec", Result: OK, Text: "handsets use ESP (IP protocol 50); firewalls must allow it, and TCP on " + interfaces[0]}}
}
