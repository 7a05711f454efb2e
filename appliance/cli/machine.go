package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/checkup"
	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/ops/setup"
	"bellwether/appliance/ops/support"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
)

func (a *app) check() *cobra.Command {
	return &cobra.Command{
		Use: "check", Short: "Check that this machine is ready to run its node or PN", Args: exactly(), SuggestFor: []string{"doctor", "preflight"},
		Annotations: runs(onNode | onPN),
		Long: "Check this node's configuration, addresses, ports, clock, disk, kernel buffers and certificates, and print\n" +
			"a remedy for each finding. The node need not be running. Warnings leave the exit code at 0.\n" +
			"It fails for a node that has no quorum, does not answer, or has exited with code 78.\n" +
			"A running node also says whether its phones reach the emergency services.\n" +
			"On a machine that runs only a PN, check that, and name the PNs that it cannot reach.",
		PreRunE: a.readsNodeOrPN,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			var all []checkup.Finding
			if dir := a.pnHome(); dir != "" {
				all = checkup.PN(cmd.Context(), dir)
			} else {
				all = checkup.All(a.config)
			}
			if a.json {
				err = a.print(all)
			} else {
				findings(a.out, all)
			}
			if slices.ContainsFunc(all, func(f checkup.Finding) bool { return f.Result == checkup.Failed }) {
				return errors.New("some checks failed; apply the remedy shown for each")
			}
			return err
		},
	}
}

func findings(w io.Writer, all []checkup.Finding) {
	for _, f := range all {
		fmt.Fprintf(w, "%-8s %-12s %s\n", f.Result, f.What, clean(f.Text))
		if f.Do != "" {
			fmt.Fprintf(w, "%-8s %-12s %s\n", "", "", clean(f.Do))
		}
	}
}

func (a *app) supportBundle() *cobra.Command {
	var since time.Duration
	c := &cobra.Command{
		Use: "support-bundle [FILE]", Short: "Collect diagnostics for support, without secrets", Args: between(0, "a FILE"),
		Annotations: runs(onNode | onPN),
		Long: "Write the version, checks, configuration, status, metrics and log of this node or PN into a new .tar.gz.\n" +
			"Identities, credentials, URLs and all addresses but those of nodes are masked. If a secret is found in what\n" +
			"is left, nothing is written. Nothing is sent anywhere.",
		Example: "  sudo bellwether support-bundle\n  sudo bellwether support-bundle n1-support.tar.gz",
		PreRunE: a.readsNodeOrPN,
		RunE: func(cmd *cobra.Command, args []string) error {
			name := append(args, time.Now().UTC().Format("bellwether-support-20060102T150405.tar.gz"))[0]
			gather, of := support.Gather, a.config
			if dir := a.pnHome(); dir != "" {
				gather, of = support.GatherPN, dir
			}
			all, err := gather(cmd.Context(), of, a.hooks.Version, since.Abs())
			if err == nil {
				err = support.Write(name, all)
			}
			if err != nil {
				return err
			}
			if a.json {
				return a.print(map[string]any{"file": name, "parts": all})
			}
			for _, f := range all {
				fmt.Fprintf(a.out, "%-14s %8d bytes\n", f.Name, len(f.Text))
			}
			fmt.Fprintf(a.out, "%s contains these files; review them before you share it\n", clean(name))
			return nil
		},
	}
	c.Flags().DurationVar(&since, "since", 24*time.Hour, "`TIME` span of the log to include")
	return c
}

// banner is what bellwether-console@.service shows. It does nothing but lead to login(1).
func (a *app) banner() *cobra.Command {
	return &cobra.Command{Use: "console-banner", Annotations: runs(onNode | onPN), Hidden: true, Args: exactly(), RunE: func(cmd *cobra.Command, _ []string) error {
		entered := make(chan error, 1)
		go func() {
			_, err := readLine(cmd.Context(), bufio.NewReader(a.in))
			entered <- err
		}()
		for shown := ""; ; {
			if text := a.bannerText(cmd.Context()); text != shown {
				shown = text
				fmt.Fprint(a.direct, "\x1b[H\x1b[J", text)
			}
			select {
			case <-time.After(2 * time.Second):
			case err := <-entered:
				if err != nil {
					return nil // the unit begins anew
				}
				return syscall.Exec("/bin/login", []string{"login"}, []string{"TERM=" + os.Getenv("TERM")})
			}
		}
	}}
}

func (a *app) bannerText(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	host, _ := os.Hostname()
	b := new(strings.Builder)
	fmt.Fprintf(b, "Bellwether %s on %s\n\n", a.hooks.Version, clean(host))
	socket, _ := config.Socket(a.config)
	c := api.New(cmp.Or(socket, defaultSocket))
	defer c.Close()
	next := "bellwether tui"
	switch s, err := c.Status(ctx); {
	case err == nil:
		head(b, s)
		for _, n := range s.Nodes {
			service := n.Service + " at " + cmp.Or(n.Holder, n.Name)
			if n.Witness {
				service = "witness"
			}
			fmt.Fprintln(b, clean(fmt.Sprintf("Node %-7s up: %s, %s, %s", n.Name, yes(n.Connected), service, n.Versions())))
		}
		causes := api.RootCauses(s.Alarms)
		for _, al := range causes[:min(len(causes), 5)] {
			fmt.Fprintln(b, clean(fmt.Sprintf("Alarm        %s (%s)", al.Key, al.Level())))
		}
	case !exists(a.config) && setup.HasPN():
		fmt.Fprintln(b, pnBanner(ctx))
		next = "sudo bellwether"
	case !exists(a.config):
		fmt.Fprintln(b, "This machine is not set up.")
		next = "sudo bellwether"
	default:
		state, _ := exec.Command("systemctl", "is-active", setup.Unit).Output() // which fails unless it is
		fmt.Fprintf(b, "The node does not answer; its service is %s.\n", strings.TrimSpace(string(state)))
		findings(b, slices.DeleteFunc(checkup.All(a.config), func(f checkup.Finding) bool { return f.Result != checkup.Failed }))
		next = "journalctl -u bellwether"
	}
	fmt.Fprintf(b, "\nPress Enter to log in, then run '%s'. ", next)
	return b.String()
}

// giveBack lets the node read what a command of root's has written into its data directory.
func (a *app) giveBack(c *cobra.Command) error {
	words := append(strings.Fields(c.CommandPath()), "")
	if dir := c.Flag("dir"); a.distant == nil && dir != nil && dir.Value.String() == setup.PNDir {
		return identity.GiveBack(setup.PNDir) // a PN that root ran by hand
	}
	if a.distant != nil || !slices.Contains([]string{"", "setup", "cluster", "recover", "backup", "access", "console", "node"}, words[1]) {
		return nil
	}
	cfg, err := config.Load(a.config)
	if err != nil {
		return nil // then nothing was written
	}
	return identity.GiveBack(cfg.Node.DataDir)
}

// packaged reports whether the configuration is that of the package's service.
func (a *app) packaged() bool {
	return a.config == DefaultConfig && exists("/lib/systemd/system/"+setup.Unit)
}

// starter is the command that starts this node.
func (a *app) starter() string {
	if a.packaged() {
		return "systemctl start bellwether"
	}
	if cfg, err := config.Load(a.config); err == nil && cfg.Standalone {
		return "bellwether webcall serve -c " + clean(a.config) + " --data-dir " + clean(cfg.Node.DataDir)
	}
	return "bellwether node -c " + clean(a.config)
}

// readsData refuses a command that would see only a part of the node's files.
func (a *app) readsData(c *cobra.Command, _ []string) error {
	if _, err := os.ReadDir(identity.Dir(a.dataDir())); errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("permission denied for the node's files; run 'sudo %s'", c.CommandPath())
	}
	return nil
}

// readsNodeOrPN is readsData for a command that also serves a PN.
func (a *app) readsNodeOrPN(c *cobra.Command, args []string) error {
	dir := a.pnHome()
	if dir == "" {
		return a.readsData(c, args)
	}
	if _, err := p2p.Load(dir); errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("permission denied for the PN's files; run 'sudo %s'", c.CommandPath())
	}
	return nil
}
