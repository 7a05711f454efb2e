package checkup

import (
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/api"
)

// service reports whether calls arrive, as 'bellwether recover' judges that by new probes. Without
// a quorum the finding about that stands for it.
func service(cfg *config.Config, s api.Status) []Finding {
	if !s.Quorum || cfg.Standalone {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	p, err := c.Plan(ctx, api.PlanRequest{Kind: api.Recover})
	if err != nil {
		return []Finding{failure("service", err, "try again")}
	}
	trunks, err := c.Trunks(ctx)
	if err != nil {
		return []Finding{failure("service", err, "try again")}
	}
	return []Finding{serviceFinding(*p.Recovery, s, trunks)}
}

func serviceFinding(r api.Recovery, s api.Status, trunks []api.Trunk) Finding {
	switch r.Action {
	case api.RecoverNothing:
		text := "each service address answers its probes"
		unprobed := slices.IndexFunc(trunks, func(t api.Trunk) bool { return t.ProbeSeconds == 0 })
		if unprobed >= 0 {
			text += "; trunk " + trunks[unprobed].Name + " has none, so only a call shows whether it works"
		} else if len(trunks) > 0 {
			text = "each service address and each trunk answers its probes"
		}
		if !slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Name != s.Node && n.Service != "" }) {
			text += "; no other node can probe this one's firewall"
		}
		return Finding{What: "service", Result: OK, Text: text}
	case api.RecoverUnconfirmed:
		return Finding{"service", Warning, r.Reason, strings.Join(r.Next, "; ")}
	case api.RecoverByRepair:
		return Finding{"service", Failed, r.Reason, strings.Join(r.Next, "; ")}
	}
	return Finding{"service", Failed, r.Reason, "run 'bellwether recover'"}
}

// pnService reports the PN's own trunks that do not answer.
func pnService(s api.Status) (all []Finding) {
	for _, d := range s.Doubts {
		all = append(all, Finding{"service", Failed, d.Text, d.WhatToDo})
	}
	return all
}
