package checkup

import (
	"context"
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
	return []Finding{serviceFinding(*p.Recovery, s.Trunks)}
}

func serviceFinding(r api.Recovery, trunks int) Finding {
	switch {
	case r.Action == api.RecoverNothing && trunks > 0:
		return Finding{What: "service", Result: OK, Text: "each service address and each trunk answers"}
	case r.Action == api.RecoverNothing:
		return Finding{What: "service", Result: OK, Text: "each service address answers"}
	case r.Action == api.RecoverByRepair:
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
