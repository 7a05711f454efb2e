package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

const (
	adviseWebWorker  = "add one with 'bellwether worker add w1 --kind webcall --node NODE'"
	adviseAgentGroup = "add one with 'bellwether webcall group add NAME --agent URI'"
)

func (a *app) webcall() *cobra.Command {
	return group("webcall", "Manage calls from web pages to SIP agents", []string{"web", "webrtc", "agent", "agents", "queue"},
		a.webcallServe(), a.webcallStatus(), a.webcallCheck(), a.webcallHangUp(), a.webcallBan(), a.webcallMissed(), a.agentGroups())
}

func (a *app) webcallStatus() *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show the proxies, the queue, the calls and the agents", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "Show the web-call proxies, the queue, the calls and the agents.\n\n" +
			"CONNECTIONS is the load by which the balancer picks a proxy, and REDIRECTED counts the calls that the\n" +
			"balancer sent there. REFUSED counts those refused for their origin, token, group or a limit.\n" +
			"A proxy's counters begin at 0 after a failover. LOSS and JITTER are those of a\n" +
			"call's worse direction; MOS is an estimate from 1 (bad) to 4.5. A call is detached while its page is\n" +
			"gone and may resume.",
		SuggestFor:        []string{"list", "show", "calls", "agents", "queue"},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.askWithin(lookIn, func(ctx context.Context, c *api.Client, _ []string) error {
			s, err := c.WebCalls(ctx)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(s)
			}
			groups, err := c.AgentGroups(ctx)
			if err != nil {
				return err
			}
			return a.printWebCalls(s, len(groups), time.Now())
		}),
	}
}

func (a *app) printWebCalls(s api.WebCallStatus, groups int, now time.Time) error {
	var queue, calls []api.WebCall
	for _, c := range s.Calls {
		if c.State == "queued" {
			queue = append(queue, c)
		} else {
			calls = append(calls, c)
		}
	}
	var out strings.Builder
	for _, t := range []*table{
		a.proxyTable(&out, s.Proxies), a.balancerTable(&out, s.Proxies),
		a.deliveryTable(&out, "WEBHOOK", s.Proxies, func(p api.WebProxy) api.WebhookStatus { return p.Webhook }),
		a.deliveryTable(&out, "E-MAIL", s.Proxies, func(p api.WebProxy) api.WebhookStatus { return p.Mail }),
		a.queueTable(&out, queue, now), a.webCallTable(&out, calls, now), a.agentTable(&out, s.Agents),
		a.availabilityTable(&out, s.Groups),
	} {
		if len(t.rows) == 1 {
			continue
		}
		if err := t.end(); err != nil {
			return err
		}
		out.WriteByte('\n')
	}
	for _, c := range calls {
		if fault := c.AudioFault(); fault != "" {
			fmt.Fprintf(&out, "Call %s: %s.\n", clean(c.CallID), clean(fault))
		}
	}
	connections := 0
	for _, p := range s.Proxies {
		connections += p.Connections
	}
	switch {
	case s.Silent > 0:
		fmt.Fprintf(&out, "Proxies that did not answer, whose calls are missing: %d; see 'bellwether worker list'.\n", s.Silent)
	case len(s.Proxies) == 0:
		out.WriteString("The cluster has no webcall worker; " + adviseWebWorker + ".\n")
	case len(s.Calls) == 0:
		out.WriteString("There are no web calls now.\n")
	}
	if connections > len(s.Calls) && len(s.Calls) >= api.MaxWebCalls {
		fmt.Fprintf(&out, "Only %d of %d calls are listed.\n", len(s.Calls), connections)
	}
	if refusal := s.OriginRefusal(); refusal != "" {
		out.WriteString(clean(refusal) + ".\n")
	}
	out.WriteString(missedNotes(s))
	if groups == 0 {
		out.WriteString("There is no agent group; " + adviseAgentGroup + ".\n")
	}
	_, err := fmt.Fprintln(a.folded(), strings.TrimRight(out.String(), "\n"))
	return err
}

func (a *app) proxyTable(out *strings.Builder, proxies []api.WebProxy) *table {
	t := a.table(out, "PROXY", "SERVED BY", "NODE", "PAGE", "REGISTRATION").spared("NODE", "SERVED BY").keyed("PAGE")
	for _, p := range proxies {
		t.add(p.Worker, p.Serving, p.Node, cmp.Or(p.URL, "not listening"), p.Registration)
	}
	return t
}

func (a *app) balancerTable(out *strings.Builder, proxies []api.WebProxy) *table {
	t := a.table(out, "PROXY", "CONNECTIONS", "QUEUED", "REDIRECTED", "STARTED", "ANSWERED", "REFUSED", "RESUMED").
		spared("RESUMED", "STARTED", "QUEUED")
	for _, p := range proxies {
		t.add(p.Worker, p.Connections, p.Queued, p.Redirected, p.Started, p.Answered, p.Refused, p.Resumed)
	}
	return t
}

func (a *app) deliveryTable(out *strings.Builder, head string, proxies []api.WebProxy, status func(api.WebProxy) api.WebhookStatus) *table {
	t := a.table(out, "PROXY", head, "PENDING", "DELIVERED", "DROPPED", "STATE").spared("DELIVERED", head)
	for _, p := range proxies {
		if w := status(p); w.Host != "" {
			t.add(p.Worker, w.Host, w.Pending, w.Delivered, w.Dropped, w.State())
		}
	}
	return t
}

// queueTable sorts queue by group and position.
func (a *app) queueTable(out *strings.Builder, queue []api.WebCall, now time.Time) *table {
	slices.SortStableFunc(queue, func(x, y api.WebCall) int {
		return cmp.Or(cmp.Compare(x.Group, y.Group), cmp.Compare(x.Position, y.Position))
	})
	t := a.table(out, "QUEUE", "POSITION", "WAITING", "FROM", "PROXY", "SUBJECT").spared("PROXY")
	for _, c := range queue {
		t.add(c.Group, c.Position, callAge(c, now), c.From, c.Worker, c.Subject)
	}
	return t
}

func (a *app) webCallTable(out *strings.Builder, calls []api.WebCall, now time.Time) *table {
	t := a.table(out, "FROM", "GROUP", "AGENT", "STATE", "FOR", "CODEC", "LOSS", "JITTER", "MOS", "PROXY", "CALL-ID", "SUBJECT").
		spared("SUBJECT", "PROXY", "JITTER", "CODEC", "GROUP", "LOSS", "FOR").keyed("CALL-ID")
	for _, c := range calls {
		state := c.State
		switch {
		case c.Detached:
			state = "detached"
		case c.Hold:
			state = "on hold"
		case c.NoSoundFrom != "":
			state = "no audio"
		case state == "waiting":
			state = "ringing"
		}
		loss, jitter, mos := audioQuality(c.Audio())
		t.add(c.From, c.Group, strings.TrimPrefix(c.Agent, "sip:"), state, callAge(c, now), c.Codec, loss, jitter, mos,
			c.Worker, c.CallID, c.Subject)
	}
	return t
}

func (a *app) agentTable(out *strings.Builder, agents []api.Agent) *table {
	t := a.table(out, "AGENT", "GROUPS", "PRESENCE", "CALLS")
	for _, agent := range agents {
		t.add(agent.URI, strings.Join(agent.Groups, ", "), agent.Presence, agent.Calls)
	}
	return t
}

// callAge is the time since a call started, in whole seconds.
func callAge(c api.WebCall, now time.Time) time.Duration {
	return max(0, now.Sub(c.Started)).Truncate(time.Second) // the node's clock may be ahead
}
