package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/standalone"
	"bellwether/controller/api"
)

const sipPasswordVariable = "BELLWETHER_SIP_PASSWORD"

func (a *app) webcallServe() *cobra.Command {
	o := standalone.Options{Group: api.NewAgentGroup("default"), WebCall: map[string]any{}}
	var origins, proxies []string
	ring := time.Duration(o.Group.RingSeconds) * time.Second
	// The flags that are keys of the section webcall, with "-" for "_".
	keys := []struct{ flag, usage string }{
		{"server", "the PBX, as `HOST`[:PORT][;transport=tcp|tls] (default: call the agents' phones directly)"},
		{"user", "the proxy's `USER` at the PBX (default webcall)"},
		{"password", "the user's `PASSWORD`, which other users of this machine can see; better set " + sipPasswordVariable},
		{"auth-user", "`NAME` for digest authentication (default: the user)"},
		{"domain", "SIP `DOMAIN` of the user (default: the server's host)"},
		{"sip-ca", "PEM `FILE` that the certificate of the PBX is checked against"},
		{"sip-port", "`PORT` for SIP (default 7060)"},
		{"address", "this machine's `ADDRESS` (default: the one from which the PBX is reached)"},
		{"public-address", "the `ADDRESS` that browsers reach, behind a 1:1 NAT"},
		{"port", "`PORT` for pages and their media, TCP and UDP (default 8080)"},
		{"url", "the `URL` at which browsers reach that port, by a name or a reverse proxy"},
	}
	c := &cobra.Command{
		Use: "serve", Short: "Take web calls for an existing PBX, on this machine alone", Args: exactly(),
		Long: "Run one web-call proxy in front of an existing SIP system, until it is interrupted, and print the\n" +
			"address of its page and the tag to embed. It needs no cluster and no configuration, and keeps nothing.\n" +
			"With a password it registers. docs/guides/webcall.md has the rest.",
		Example: "  bellwether webcall serve --server pbx.example.org --user web --agent 1001\n" +
			"  bellwether webcall serve --agent sip:alice@192.0.2.7",
		SuggestFor: []string{"run", "start"},
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if a.distant != nil {
				return usagef("%s works on the machine itself, not by SSH", c.CommandPath())
			}
			for _, key := range keys {
				if value := c.Flag(key.flag).Value.String(); value != "" {
					o.WebCall[strings.ReplaceAll(key.flag, "-", "_")] = value
				}
			}
			o.Group.RingSeconds = int(ring.Round(time.Second) / time.Second)
			if len(origins) > 0 {
				o.WebCall["origins"] = strings.Join(origins, " ")
			}
			if o.WebCall["trusted_proxies"], err = trustedProxies(proxies); err != nil {
				return err
			}
			if err := completeServe(&o, os.Getenv(sipPasswordVariable), c.Flag("register").Value.String() == "true"); err != nil {
				return err
			}
			if o.Binary, err = os.Executable(); err != nil {
				return fmt.Errorf("find the program: %w", err)
			}
			ctx, out, log, end := a.attended(c.Context())
			defer end()
			o.Log, o.Ready = log, func(n standalone.Node) error {
				return a.printServing(out, n, c.Flag("server").Value.String(), len(origins) > 0)
			}
			if err := standalone.Run(ctx, o); !errors.Is(err, context.Canceled) {
				return err
			}
			return nil
		},
	}
	f := c.Flags()
	for _, key := range keys {
		f.String(key.flag, "", key.usage)
	}
	f.StringSliceVar(&o.Group.Agents, "agent", nil, "SIP `URI` or extension of an agent; repeatable")
	f.StringVar(&o.Group.Strategy, "strategy", o.Group.Strategy, "`NAME` of the strategy that picks an agent: "+strings.Join(api.Strategies(), ", "))
	f.BoolVar(&o.Group.Presence, "presence", false, "call only agents whose presence at the PBX is open")
	f.DurationVar(&ring, "ring", ring, "`TIME` that an agent rings before the next is tried")
	f.Bool("register", false, "register even without a password")
	f.StringArrayVar(&origins, "origin", nil, "`ORIGIN` of a site that may embed the widget, such as https://www.example.org; repeatable")
	f.StringSliceVar(&proxies, "trusted-proxy", nil, "`ADDRESS` or network of a reverse proxy on another machine; repeatable")
	f.StringVar(&o.Certificate, "tls-certificate", "", "PEM `FILE` with the certificate chain for HTTPS")
	f.StringVar(&o.Key, "tls-key", "", "PEM `FILE` with its key")
	return c
}

// trustedProxies returns webcall.trusted_proxies for this machine and some others.
func trustedProxies(others []string) (string, error) {
	all := "127.0.0.0/8 ::1/128"
	for _, proxy := range others {
		if addr, err := netip.ParseAddr(proxy); err == nil {
			proxy = netip.PrefixFrom(addr, addr.BitLen()).String()
		} else if _, err := netip.ParsePrefix(proxy); err != nil {
			return "", usagef("--trusted-proxy %q is not an address or a network; write one such as 10.0.0.4 or 10.0.0.0/24", proxy)
		}
		all += " " + proxy
	}
	return all, nil
}

// completeServe fills in what follows from the flags.
func completeServe(o *standalone.Options, password string, register bool) (err error) {
	if len(o.Group.Agents) == 0 {
		return usagef("no agent is named; write --agent sip:1001@pbx.example.org")
	}
	if (o.Certificate == "") != (o.Key == "") {
		return usagef("--tls-certificate and --tls-key belong together; write both")
	}
	if o.WebCall["password"] == nil && password != "" {
		o.WebCall["password"] = password
	}
	server, _ := o.WebCall["server"].(string)
	o.WebCall["register"] = register || server != "" && o.WebCall["password"] != nil
	if server != "" {
		s, err := config.ParseSIPServer(server)
		if err != nil {
			return usagef("--server %q %v; write a host, such as pbx.example.org", server, err)
		}
		domain, _ := o.WebCall["domain"].(string)
		for i, agent := range o.Group.Agents {
			if !strings.Contains(agent, "@") {
				o.Group.Agents[i] = agent + "@" + cmp.Or(domain, s.URI().Host)
			}
		}
	}
	for _, agent := range o.Group.Agents {
		if !strings.ContainsAny(agent, "@:") {
			return usagef("the agent %q has no host; add --server, or write sip:USER@HOST", agent)
		}
	}
	if ca, ok := o.WebCall["sip_ca"].(string); ok {
		o.WebCall["sip_ca"], err = filepath.Abs(ca)
	}
	for _, file := range []*string{&o.Certificate, &o.Key} {
		if *file != "" && err == nil {
			*file, err = filepath.Abs(*file)
		}
	}
	return err
}

func (a *app) printServing(out io.Writer, n standalone.Node, server string, origins bool) error {
	if a.json {
		encoder := json.NewEncoder(out) // at once, not when the command ends
		encoder.SetEscapeHTML(false)
		return encoder.Encode(n)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Call from a browser:  %s\n", n.URL)
	if n.SelfSigned {
		b.WriteString("                      Browsers warn of this certificate, and a site needs another: add --tls-certificate or --url.\n")
	}
	fmt.Fprintf(&b, "Embed in a page:      %s\n", n.Snippet)
	if !origins {
		b.WriteString("                      Allow the page's site first, with --origin https://www.example.org\n")
	}
	if n.Registration != "" {
		fmt.Fprintf(&b, "At the PBX:           %s\n", n.Registration)
	}
	if n.Unanswered {
		b.WriteString("                      Calls fail until it responds; check the host, port and transport of --server.\n")
	}
	if server != "" && n.Registration == "" {
		fmt.Fprintf(&b, "At the PBX:           not registered; if %s asks for a password, set %s\n", server, sipPasswordVariable)
	}
	fmt.Fprintf(&b, "Watch the calls:      bellwether webcall status -c %s\nCtrl+C ends.\n", n.Config)
	_, err := io.WriteString(out, b.String())
	return err
}
