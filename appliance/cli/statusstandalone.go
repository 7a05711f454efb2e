package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// standaloneHead is head for a machine that only takes web calls.
func standaloneHead(w io.Writer, s api.Status) {
	_, _ = fmt.Fprintf(w, "Web calls    %s on this machine, version %s\nCalls        %d\n", view.StandaloneProxy(s).State(), clean(s.Version), s.Calls)
}

// printStandaloneStatus leaves out what only a cluster has.
func (a *app) printStandaloneStatus(ctx context.Context, c *api.Client, s api.Status) error {
	standaloneHead(a.out, s)
	web, err := c.WebCalls(ctx)
	for _, p := range web.Proxies {
		a.printItem("Page", cmp.Or(p.URL, "not listening; the log says why"))
		a.printItem("PBX", cmp.Or(p.Registration, "no registration is configured"))
		a.printItem("Agents", fmt.Sprint(len(web.Agents)))
	}
	if web.MissedOpen != nil && *web.MissedOpen > 0 {
		a.printItem("Missed", fmt.Sprint(*web.MissedOpen, " open; see 'bellwether webcall missed'"))
	}
	if refusal := web.OriginRefusal(); refusal != "" {
		a.printItem("Refused", refusal)
	}
	if in := s.Incident; in != nil {
		a.printItem("Incidents", fmt.Sprintf("%d in 24 h; %s %s", s.Incidents, stamp(in.Start), in.Summary()))
	}
	printAlarms(a.folded(), s.Alarms)
	return err
}
