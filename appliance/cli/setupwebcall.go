package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/standalone"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/setup"
	"bellwether/appliance/ops/webproxy"
	"bellwether/controller/api"
	"bellwether/tui/wizard"
)

// foundStandalone makes the certificates of a node that only takes web calls.
func foundStandalone(cfg *config.Config) error {
	_, err := found(cfg, webproxy.ClusterName)
	return err
}

// setUpWebCalls carries out the wizard's answers for an existing PBX. The node takes no service
// address that could cut the operator off, so nothing has to be confirmed.
func (a *app) setUpWebCalls(ctx context.Context, answers wizard.Answers) error {
	var proxy api.WebProxy
	cfg, err := setup.Job{
		File: a.config, Answers: answers, Say: a.progress,
		Certify: func(cfg *config.Config, _ string) error { return foundStandalone(cfg) },
		Started: func(cfg *config.Config) (err error) {
			admin := api.New(cfg.AdminSocket())
			defer admin.Close()
			if proxy, err = webproxy.Await(ctx, admin); err != nil {
				return fmt.Errorf("%w; 'journalctl -u bellwether' says why", err)
			}
			return cmp.Or(admin.PutAgentGroup(ctx, setup.AgentGroup(answers), false), webproxy.Locate(ctx, cfg))
		},
	}.Apply()
	if err != nil {
		return err
	}
	a.progress("This machine takes web calls, now and after each boot.")
	n := standalone.Node{URL: proxy.URL, Snippet: webproxy.Snippet(proxy.URL, webproxy.DefaultGroup), Registration: proxy.Registration, Config: a.config}
	if a.json {
		return a.print(n)
	}
	if n.Registration != "" {
		a.progress("At the PBX: %s", n.Registration)
	}
	return a.printLine("%s", nextForWebCalls(cfg, n))
}

func nextForWebCalls(cfg *config.Config, n standalone.Node) string {
	var b strings.Builder
	w := cfg.WebCall
	fmt.Fprintf(&b, "\nIn a firewall, open\n  to visitors: TCP and UDP %d", w.Port)
	if cfg.TLS.Certificate == config.ACME {
		b.WriteString(", and TCP 80 for the certificate")
	}
	fmt.Fprintf(&b, "\n  to the PBX and its phones: UDP and TCP %d, UDP %s\n", w.SIPPort, w.RTPPorts)
	if !w.TLS {
		fmt.Fprintf(&b, "Let the reverse proxy forward %s, with WebSockets, to\n  http://%s/\n  (for nginx, see /usr/share/doc/bellwether/guides/webcall-pbx.md)\n",
			n.URL, netip.AddrPortFrom(cfg.WebCallAddress(), w.Port))
	}
	fmt.Fprintf(&b, "Copy %s to a safe place; backups need it.\n", backup.KeyFile(cfg.Node.DataDir))
	fmt.Fprintf(&b, "\nPut this tag into your pages:\n  %s\nThen try the PBX, the agents and the certificate:\n  sudo bellwether webcall check", n.Snippet)
	return b.String()
}
