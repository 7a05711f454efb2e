package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// ringTimeout is lookIn at a PN, which asks other PNs over a WAN.
const ringTimeout = 15 * time.Second

func (a *app) lookTimeout() time.Duration {
	if a.atPN {
		return ringTimeout
	}
	return lookIn
}

// warnIfPartial says after the last page of a list that a PN may lack users of its ring.
func (a *app) warnIfPartial(ctx context.Context, c *api.Client, next string, err error) {
	if next != "" || err != nil || !a.atPN {
		return
	}
	s, _ := c.Status(ctx) // the list stands without it
	for _, al := range s.Alarms {
		if al.Code == alarm.CutOff.Code || al.Code == alarm.RingIncomplete.Code {
			a.warn("warning: the list may be incomplete: " + al.Text)
			return
		}
	}
}

// learnPNNames has a table at a PN show names in place of addresses.
func (a *app) learnPNNames(ctx context.Context, c *api.Client) {
	if a.atPN && !a.json && a.pnNames == nil {
		s, _ := c.Status(ctx) // the table stands without it
		a.pnNames = s.PNNames()
	}
}

func countUp(s api.Status) (up int) {
	for _, n := range s.Nodes {
		if n.Connected {
			up++
		}
	}
	return up
}

// ringHead is head for a ring.
func ringHead(w io.Writer, s api.Status) {
	_, _ = fmt.Fprintf(w, "Ring         %s, %d of %d PNs up\nAnswered by  PN %s, version %s\nUsers        %d registered, %d subscriber%s\nCalls        %d\n",
		clean(s.Domain), countUp(s), len(s.Nodes), clean(s.Ring.Names().Of(s.Node)), clean(s.Version), s.Users, s.Subscribers, ending(s.Subscribers), s.Calls)
	printBacklog(w, s.Backlog)
}

// ringLine is oneLine for a ring.
func ringLine(s api.Status) string {
	return fmt.Sprintf("PNs %d of %d, users %d, calls %d, alarms %d", countUp(s), len(s.Nodes), s.Users, s.Calls, len(api.RootCauses(s.Alarms)))
}

// printPNs prints the nodes of a ring, which are in the order of its PNs.
func (a *app) printPNs(w io.Writer, s api.Status) error {
	t := a.table(w, "PN", "STATE", "TIER", "SIP", "VERSION").spared("VERSION", "SIP")
	for i, m := range s.Ring.PNs[:min(len(s.Ring.PNs), len(s.Nodes))] {
		sip := ""
		if m.Up {
			sip = m.SIP.String()
		}
		t.add(cmp.Or(m.Name, m.Address), s.NodeState(s.Nodes[i]), m.Tier, sip, s.Nodes[i].Version)
	}
	return t.end()
}
