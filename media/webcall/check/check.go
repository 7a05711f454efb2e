// Package check is bellwether webcall check: it tries what a visitor's call needs, and says for each
// finding what to change.
//
// It has no SIP or RTP of its own, but uses those of a running proxy.
//
// Invariants: what was not tried is skipped, never ok. Every call is hung up before Run returns.
//
// Failure mode: everything is tried from the proxy's machine, so a firewall before that goes unseen.
package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/httppost"
	"bellwether/controller/state"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/webhook"
)

// responseTimeout bounds each request, of SIP or HTTP.
const responseTimeout = 10 * time.Second

// Phone is the SIP side of a proxy.
type Phone interface {
	// Ask sends the server an OPTIONS, or a REGISTER that changes no binding.
	Ask(ctx context.Context, method string) Response
	// Registration is api.WebProxy.Registration.
	Registration() string
	// Register repeats the proxy's registration, and waits for the result.
	Register(ctx context.Context)
	// Presence returns what the first NOTIFY of a new subscription says.
	Presence(ctx context.Context, uri string) (agents.Presence, error)
	// Dial offers G.711 or, without audio, every codec of the proxy.
	Dial(uri string, audio bool) Call
}

// Check describes the check of one proxy.
type Check struct {
	api.WebCheckQuery
	Phone   Phone
	Server  string // "": agents are called directly
	Account string
	Groups  []state.AgentGroup
	Own     []string // the agents that are numbers of the proxy's own cluster
	Calls   bool     // this proxy is the Caller
	Site    Site

	Webhook, Mail *webhook.Queue
}

type finding = api.WebFinding

func ok(what, text string) finding { return finding{What: what, Result: api.FindingOK, Text: text} }

func warning(what, text, do string) finding {
	return finding{What: what, Result: api.FindingWarning, Text: text, Do: do}
}

func failed(what, text, do string) finding {
	return finding{What: what, Result: api.FindingFailed, Text: text, Do: do}
}

func skipped(what, text, do string) finding {
	return finding{What: what, Result: api.FindingSkipped, Text: text, Do: do}
}

// Run returns the findings, in the order of a call.
func (c Check) Run(ctx context.Context) []api.WebFinding {
	var site, sip, hook []finding
	var wg sync.WaitGroup
	wg.Go(func() { site = c.Site.check(ctx) })
	wg.Go(func() { sip = c.sip(ctx) })
	wg.Go(func() { hook = append([]finding{c.webhook(ctx)}, c.mail(ctx)...) })
	wg.Wait()
	return slices.Concat(site, sip, hook)
}

func (c Check) sip(ctx context.Context) []finding {
	server, registration := c.account(ctx)
	switch all := []finding{server, registration}; {
	case server.Result == api.FindingFailed || registration.Result == api.FindingFailed:
		return append(all, skipped("agent", "no agent was called, because of the failure above", ""), skipped("audio", "no call was placed", ""))
	case !c.Calls:
		return append(all, skipped("audio", "proxy "+c.Caller+" places the calls", "to try this one, name it with --proxy"))
	default:
		return slices.Concat(all, c.presence(ctx), c.unusedPresence(ctx), c.calls(ctx))
	}
}

func (c Check) webhook(ctx context.Context) finding {
	status := c.Webhook.Status()
	if status.Host == "" {
		return skipped("webhook", "webcall.webhook is not set", "")
	}
	err := c.Webhook.Test(ctx, "")
	do := "start the receiver, or correct webcall.webhook"
	switch code, _ := errors.AsType[httppost.Status](err); {
	case err == nil && status.Late():
		return warning("webhook", fmt.Sprintf("%s accepts a test event, but older events have been pending for %d s", status.Host, status.DelaySeconds),
			"see in 'bellwether webcall status' whether they arrive now")
	case err == nil:
		return ok("webhook", status.Host+" accepts a signed test event")
	case code/100 == 3:
		do = "redirects are not followed: set webcall.webhook to the final URL"
	case code == 400 || code == 401 || code == 403:
		do = "give the receiver the same webcall.webhook_secret, and compare the two clocks"
	case code != 0:
		do = "check the path of webcall.webhook and the receiver's log; it must answer 2xx, also to the type test"
	}
	return failed("webhook", fmt.Sprintf("%s does not take a test event: %v", status.Host, err), do)
}

// mail sends each address a test mail, from the proxy that places the calls.
func (c Check) mail(ctx context.Context) (all []finding) {
	var addresses []string
	for _, g := range c.Groups {
		if c.Calls && (c.Group == "" || c.Group == g.Name) {
			addresses = append(addresses, g.Email...)
		}
	}
	if c.Calls && len(addresses) == 0 {
		return []finding{skipped("e-mail", "no group has an address for its visitors' messages", "give one with 'bellwether webcall group set NAME --email ADDRESS'")}
	}
	slices.Sort(addresses)
	for _, to := range slices.Compact(addresses) {
		attempt, cancel := context.WithTimeout(ctx, 2*responseTimeout)
		err := c.Mail.Test(attempt, to)
		if cancel(); err != nil { // further attempts could get the account locked
			return append(all, failed("e-mail", fmt.Sprintf("no test mail was sent to %s: %v", to, err), "correct the address or the mail server's settings"))
		}
		all = append(all, ok("e-mail", "the mail server has taken a test mail for "+to))
	}
	return all
}
