package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/sys/procs"
	"bellwether/appliance/sys/supervisor"
	"bellwether/controller/api"
	"bellwether/cscf/pn/directory"
	"bellwether/ha/chord/overlay"
)

const pnTokenVariable = "BELLWETHER_PN_TOKEN"

// pnFlags adds the flags of a new PN to a command. The result completes the settings from them.
func pnFlags(c *cobra.Command, s *p2p.Settings, name *string) (complete func() error) {
	var address, public string
	f := c.Flags()
	f.StringVar(&address, "address", "", "this machine's IP `ADDRESS`, for phones and other PNs")
	f.StringVar(name, "name", "", "the `NAME` by which commands know this PN (default: the host name, if no PN has that)")
	f.StringVar(&public, "public-address", "", "the public `ADDRESS`, behind a 1:1 NAT")
	f.Uint16Var(&s.SIPPort, "sip-port", 5060, "`PORT` for phones, UDP and TCP; TLS is one above")
	f.Uint16Var(&s.RingPort, "ring-port", 7500, "TCP `PORT` for other PNs")
	f.Uint16Var(&s.WSPort, "ws-port", 0, "TCP `PORT` for SIP over WebSocket without TLS; 0: none")
	f.Uint16Var(&s.WSSPort, "wss-port", 0, "TCP `PORT` for SIP over WebSocket with TLS; 0: none")
	f.StringVar(&s.Certificate, "tls-certificate", "", "PEM `FILE` with the certificate chain for phones that use TLS")
	f.StringVar(&s.Key, "tls-key", "", "PEM `FILE` with its key")
	f.IntVar(&s.PromoteAbove, "promote-above", p2p.DefaultPromoteAbove, "promote an ordinary node when this PN owns more than `USERS`; 0: never")
	parse := func(flag, text string) (netip.Addr, error) {
		a, err := netip.ParseAddr(text)
		if err != nil || a.IsUnspecified() || a.IsMulticast() || a.Zone() != "" {
			return a, usagef("--%s is %q; write one IP address, such as 192.0.2.1", flag, text)
		}
		return a.Unmap(), nil
	}
	return func() (err error) {
		switch {
		case s.SIPPort == 0 || s.SIPPort == 65535 || s.RingPort == 0:
			return usagef("--sip-port is %d and --ring-port is %d; write ports from 1 to 65534", s.SIPPort, s.RingPort)
		case s.PromoteAbove < 0:
			return usagef("--promote-above is %d; write a number of users, or 0", s.PromoteAbove)
		case (s.Certificate == "") != (s.Key == ""):
			return usagef("--tls-certificate and --tls-key belong together; write both")
		}
		if err := directory.CheckName(*name); err != nil {
			return usagef("--name: %v", err)
		}
		if all := s.WebSocketProblems([2]string{"--ws-port", "--wss-port"}); all != nil {
			return usagef("%s %s; %s", all[0].Key, all[0].What, all[0].Write)
		}
		if s.Address, err = parse("address", address); err == nil && public != "" {
			s.Public, err = parse("public-address", public)
		}
		for _, file := range []*string{&s.Certificate, &s.Key} {
			if *file != "" && err == nil {
				*file, err = filepath.Abs(*file)
			}
		}
		return err
	}
}

// runPN runs a PN in the foreground: a new one with settings, else that of the directory.
func (a *app) runPN(ctx context.Context, dir string, s *p2p.Settings, name string) (err error) {
	ctx, parent := supervisor.Attach(ctx)
	ctx, out, log, end := a.attended(ctx)
	defer end()
	if a.hooks.Supervise != nil && !parent.Supervised() {
		return a.supervisePN(ctx, dir, out, log)
	}
	go procs.Govern(ctx)
	host, _ := os.Hostname() // without one the PN has no name
	node := p2p.Node{Dir: dir, Name: name, DefaultName: p2p.NameOfHost(host), Version: a.hooks.Version, Log: slog.New(slog.NewTextHandler(log, nil)), Ready: func(s p2p.Settings) {
		_ = parent.Ready() // the PN ends with its supervisor
		if a.json {        // at once, not when the command ends
			_ = json.NewEncoder(out).Encode(map[string]any{"domain": s.Ring.Domain, "address": s.Peer(), "sip": s.SIP(), "dir": dir})
			return
		}
		_, _ = fmt.Fprint(out, nextAtPN(s, dir, p2p.CreatesTokens(dir, s)))
	}}
	node.Machine.Heart, node.LastExit = parent.Heart, parent.LastExit
	if s == nil {
		err = node.Run(ctx)
	} else {
		err = node.Create(ctx, *s)
	}
	switch {
	case errors.Is(err, context.Canceled):
		return nil
	case err == nil && ctx.Err() == nil && !a.json:
		_, err = fmt.Fprintln(out, "This PN has left the ring; 'bellwether pn join' makes a new one.")
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w; --address must be an address of this machine, and that of a NAT in front of it is --public-address", err)
	case errors.Is(err, p2p.ErrTokenRefused):
		return fmt.Errorf("%w; 'bellwether pn token' creates another at a PN that holds the CA's key", err)
	case errors.Is(err, overlay.ErrNoWayBack):
		return fmt.Errorf("%w; open or forward the ring port to this machine (behind a 1:1 NAT give --public-address), or join with --ordinary, which needs only outgoing connections", err)
	case errors.Is(err, overlay.ErrAddressInUse):
		return fmt.Errorf("%w; give this one another --ring-port or --address", err)
	case errors.Is(err, overlay.ErrNoRing):
		return fmt.Errorf("%w; check that a PN runs there and that its ring port is open, or give --bootstrap", err)
	}
	return advisePN(err)
}

// nextAtPN says what can be done at a PN that has started.
func nextAtPN(s p2p.Settings, dir string, createsTokens bool) string {
	flag := " --dir " + api.ShellQuote(dir)
	text := fmt.Sprintf("This PN serves %s at %s.\nAdd a user:  bellwether user add 1001%s\n", s.Ring.Domain, s.SIP(), flag)
	if createsTokens {
		text += "Add a PN:    bellwether pn token" + flag + "\n"
	}
	return text + "Ctrl+C stops it, and 'bellwether pn run" + flag + "' starts it again.\n"
}

func (a *app) pnFound(dir *string) *cobra.Command {
	var s p2p.Settings
	var aliases []string
	c := &cobra.Command{
		Use: "found DOMAIN", Short: "Create a ring, and run its first PN", Args: exactly("the SIP domain, such as example.org"),
		Annotations: runs(onPN),
		Long:        "Create a P2P-SIP ring for a SIP domain, and run its first PN until it is interrupted. That PN holds the key of\nthe ring's CA. See docs/guides/ring.md.",
		Example:     "  bellwether pn found example.org --address 192.0.2.1",
		SuggestFor:  []string{"init", "create", "new"}, ValidArgsFunction: cobra.NoFileCompletions,
	}
	var name string
	complete := pnFlags(c, &s, &name)
	c.Flags().StringSliceVar(&aliases, "alias", nil, "another server `NAME` that phones use; repeatable")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if s.Ring, err = p2p.NewRing(args[0], aliases); err != nil {
			return usagef("%v; write a name such as example.org", err)
		}
		if err := complete(); err != nil {
			return err
		}
		s.CA = true
		return a.runPN(c.Context(), *dir, &s, name)
	}
	return c
}

func (a *app) pnJoin(dir *string) *cobra.Command {
	var s p2p.Settings
	c := &cobra.Command{
		Use: "join [TOKEN]", Short: "Join a ring with a token, and run this PN", Args: between(0, "the token"),
		Annotations: runs(onPN),
		Long: "Join the ring whose token 'bellwether pn token' has printed, and run this PN until it is interrupted.\n" +
			"The machine makes its own key, and a PN that holds the CA's key must be up to certify it.\n" +
			"Other users of this machine can see an argument, so better set " + pnTokenVariable + ".",
		Example:           "  bellwether pn join --address 198.51.100.1",
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var name string
	complete := pnFlags(c, &s, &name)
	c.Flags().StringVar(&s.Bootstrap, "bootstrap", "", "bootstrap `PNS`, as space-separated host:port (default: those in the token)")
	c.Flags().BoolVar(&s.NewRing, "new-ring", false, "with a token that begins with bwpn1, start alone if no PN answers, and merge when one does")
	c.Flags().BoolVar(&s.Ordinary, "ordinary", false, "serve phones but keep no users, until this PN is promoted")
	s.Forward = c.Flags().Bool("forward", false, "with --ordinary, forward between PNs that cannot reach each other, as a super node does")
	c.MarkFlagsMutuallyExclusive("ordinary", "new-ring")
	c.RunE = func(c *cobra.Command, args []string) error {
		token := append(args, os.Getenv(pnTokenVariable))[0]
		if token == "" {
			return usagef("%s needs a token; set %s to what 'bellwether pn token' prints at a PN of the ring", c.CommandPath(), pnTokenVariable)
		}
		ring, bootstrap, err := p2p.ParseToken(token)
		if err != nil {
			return usagef("%v; copy all that 'bellwether pn token' prints at a PN of the ring", err)
		}
		s.Ring, s.Bootstrap = ring, cmp.Or(strings.TrimSpace(s.Bootstrap), bootstrap)
		if err := complete(); err != nil {
			return err
		}
		return a.runPN(c.Context(), *dir, &s, name)
	}
	return c
}

func (a *app) pnRun(dir *string) *cobra.Command {
	return &cobra.Command{
		Use: "run", Short: "Run a PN that has already created or joined a ring", Args: exactly(),
		Annotations: runs(onPN),
		Long:        "Run the PN of --dir until it is interrupted. If no other PN answers it starts alone, and merges with them later.",
		SuggestFor:  []string{"start", "serve"}, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, _ []string) error { return a.runPN(c.Context(), *dir, nil, "") },
	}
}
