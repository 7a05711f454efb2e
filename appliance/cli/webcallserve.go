package cli

import (
	"cmp"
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
	"github.com/spf13/pflag"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/standalone"
	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
)

const sipPasswordVariable = "BELLWETHER_SIP_PASSWORD"

// serveKeyFlags are the flags that are keys of the section webcall, with "-" for "_".
var serveKeyFlags = []struct{ flag, usage string }{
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

func (a *app) webcallServe() *cobra.Command {
	c := &cobra.Command{
		Use: "serve", Short: "Take web calls for an existing PBX, on this machine alone", Args: exactly(),
		Annotations: runs(onNode),
		Long: "Run one web-call proxy in front of an existing SIP system, until it is interrupted, and print the\n" +
			"address of its page and the tag to embed. With a password it registers.\n\n" +
			"With --data-dir it keeps its settings, groups, call records and visitors' messages, and a later start\n" +
			"needs no other flag. Otherwise it keeps nothing, and prints the messages. With -c it reads a\n" +
			"configuration file, which the flags override. The flags of a group are for the group default.\n\n" +
			"For a service that starts at boot, run bellwether setup. docs/reference/webcall-standalone.md has the rest.",
		Example: "  bellwether webcall serve --server pbx.example.org --user web --agent 1001\n" +
			"  bellwether webcall serve --agent sip:alice@192.0.2.7\n" +
			"  bellwether webcall serve -c webcall.yaml --data-dir /srv/webcall --agent 600",
		SuggestFor: []string{"run", "start"},
	}
	groupFlags := serveGroupFlags(c)
	c.RunE = func(c *cobra.Command, _ []string) error { return a.serveWebCalls(c, groupFlags()) }
	f := c.Flags()
	for _, key := range serveKeyFlags {
		f.String(key.flag, "", key.usage)
	}
	f.String("data-dir", "", "`DIRECTORY` that keeps everything (default: node.data_dir of the file, or none)")
	f.Bool("register", false, "register even without a password")
	f.StringArray("origin", nil, "`ORIGIN` of a site that may embed the widget, such as https://www.example.org; repeatable")
	f.StringSlice("trusted-proxy", nil, "`ADDRESS` or network of a reverse proxy on another machine; repeatable")
	f.String("tls-certificate", "", "PEM `FILE` with the certificate chain for HTTPS")
	f.String("tls-key", "", "PEM `FILE` with its key")
	return c
}

// serveGroupFlags gives a command without flags those of a group. The result reads them.
func serveGroupFlags(c *cobra.Command) func() standalone.GroupFlags {
	options, f := agentGroupFlags(c), c.Flags()
	var all []*pflag.Flag
	f.VisitAll(func(flag *pflag.Flag) { all = append(all, flag) })
	f.Lookup("strategy").Usage += ": " + strings.Join(api.Strategies(), ", ")
	agents := f.StringSlice("agent", nil, "SIP `URI` or extension of an agent; repeatable")
	apply := func(g api.AgentGroup, only map[string]string) (api.AgentGroup, error) {
		for _, flag := range all {
			_, flag.Changed = only[flag.Name]
		}
		return options(g)
	}
	return func() standalone.GroupFlags {
		ring, _ := f.GetDuration("ring")
		_ = f.Lookup("ring").Value.Set(ring.Round(time.Second).String()) // this command takes fractions
		given := map[string]string{}
		for _, flag := range all {
			if flag.Changed {
				given[flag.Name] = flag.Value.String()
			}
		}
		return standalone.GroupFlags{Agents: *agents, Given: given, Apply: apply}
	}
}

func (a *app) serveWebCalls(c *cobra.Command, group standalone.GroupFlags) (err error) {
	o := standalone.Options{Group: group, Found: foundStandalone}
	if c.Flags().Changed("config") { // the variable and the default name the file of a running node
		o.File = a.config
	}
	if o.Keys, err = serveKeys(c.Flags()); err != nil {
		return err
	}
	if _, err := group.Apply(api.AgentGroup{}, nil); err != nil { // before anything starts
		return err
	}
	if o.Binary, err = os.Executable(); err != nil {
		return fmt.Errorf("find the program: %w", err)
	}
	ctx, out, log, end := a.attended(c.Context())
	defer end()
	o.Dir, o.Log = o.Keys["node.data_dir"], log
	o.Ready = func(n standalone.Node) error { return a.printAtOnce(out, n, servingText(n)) }
	o.Message = func(m cdr.Missed) { _ = a.printAtOnce(out, m, visitorMessageText(m)) } // without a reader, ctx ends
	err = standalone.Run(ctx, o)
	if mistake, ok := errors.AsType[standalone.UsageError](err); ok {
		return usagef("%v", mistake)
	}
	return err
}

// serveKeys returns the keys of the configuration that the flags and the environment set.
func serveKeys(f *pflag.FlagSet) (keys map[string]string, err error) {
	keys = map[string]string{}
	text := func(flag string) string { return f.Lookup(flag).Value.String() }
	for _, key := range serveKeyFlags {
		if f.Changed(key.flag) {
			keys["webcall."+strings.ReplaceAll(key.flag, "-", "_")] = text(key.flag)
		}
	}
	if _, err := config.ParseSIPServer(text("server")); err != nil && text("server") != "" {
		return nil, usagef("--server %q %v; write a host, such as pbx.example.org", text("server"), err)
	}
	if password := cmp.Or(text("password"), os.Getenv(sipPasswordVariable)); password != "" {
		keys["webcall.password"] = password
	}
	if f.Changed("register") {
		keys["webcall.register"] = strings.TrimPrefix(text("register"), "false") // a password still registers
	}
	if origins, _ := f.GetStringArray("origin"); f.Changed("origin") {
		keys["webcall.origins"] = strings.Join(origins, " ")
	}
	if proxies, _ := f.GetStringSlice("trusted-proxy"); f.Changed("trusted-proxy") {
		if keys["webcall.trusted_proxies"], err = trustedProxies(proxies); err != nil {
			return nil, err
		}
	}
	switch {
	case (text("tls-certificate") == "") != (text("tls-key") == ""):
		return nil, usagef("--tls-certificate and --tls-key belong together; write both")
	case f.Changed("data-dir") && text("data-dir") == "":
		return nil, usagef("--data-dir is empty; name a directory, or leave the flag out to keep nothing")
	case text("tls-key") != "":
		keys["tls.acme_directory"], keys["webcall.tls"] = "", ""
	}
	for flag, key := range map[string]string{"sip-ca": "webcall.sip_ca", "tls-certificate": "tls.certificate", "tls-key": "tls.key", "data-dir": "node.data_dir"} {
		if text(flag) != "" && err == nil {
			keys[key], err = filepath.Abs(text(flag))
		}
	}
	return keys, err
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

// printAtOnce prints a text, or with --json a value on one line, before the command ends.
func (a *app) printAtOnce(out io.Writer, value any, text string) error {
	if a.json {
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		return encoder.Encode(value)
	}
	_, err := io.WriteString(out, text)
	return err
}

func servingText(n standalone.Node) string {
	var b strings.Builder
	line := func(label, text string) { fmt.Fprintf(&b, "%-22s%s\n", label, clean(text)) }
	config := " -c " + api.ShellQuote(n.Config)
	line("Call from a browser:", n.URL)
	if n.SelfSigned {
		line("", "Browsers warn of this certificate, and a site needs another: add --tls-certificate or --url.")
	}
	if n.Upstream != "" {
		line("", "Let the reverse proxy forward that to "+n.Upstream)
	}
	line("Embed in a page:", n.Snippet)
	if len(n.Settings.Origins) == 0 {
		line("", "Allow the page's site first, with --origin https://www.example.org")
	}
	if server := n.Settings.Server.HostPort; server != "" {
		line("At the PBX:", cmp.Or(n.Registration, "not registered; if "+server+" asks for a password, set "+sipPasswordVariable))
	}
	if n.Unanswered {
		line("", "Calls fail until it responds; check the host, port and transport of --server.")
	}
	if n.Groups == 0 {
		line("Add the first agent:", "bellwether webcall group add default --agent 1001"+config)
	}
	line("Try everything:", "bellwether webcall check"+config)
	line("Watch the calls:", "bellwether webcall status"+config)
	if n.Temporary {
		line("Nothing is kept:", "visitors' messages are printed here, and discarded with the call records")
		line("", "at the end. --data-dir DIRECTORY keeps them.")
	} else {
		line("Settings and data:", filepath.Dir(n.Config))
	}
	return b.String() + "Ctrl+C ends.\n"
}

func visitorMessageText(m cdr.Missed) string {
	text := fmt.Sprintf("Message for %s at %s\n", clean(cmp.Or(m.Agent, m.Group)), stamp(m.Time))
	for _, f := range append([]cdr.Field{
		{Name: "Name", Value: m.Name}, {Name: "Number", Value: m.Number}, {Name: "Subject", Value: m.Subject}, {Name: "Page", Value: m.Page}, {Name: "Text", Value: m.Text},
	}, m.Fields...) {
		for line := range strings.Lines(f.Value) {
			text, f.Name = text+fmt.Sprintf("  %-8s %s\n", clean(f.Name), clean(strings.TrimSpace(line))), ""
		}
	}
	return text
}
