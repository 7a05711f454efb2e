package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/setup"
	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	screens "bellwether/tui/app"
	"bellwether/tui/wizard"
)

// healthyWithin is how long a node that was set up is given to serve.
const healthyWithin = 20 * time.Second

func (a *app) setup() *cobra.Command {
	var answers string
	var plain, confirm, revert bool
	c := &cobra.Command{
		Use: "setup", Short: "Set up this machine as a node (first-boot wizard)", Args: exactly(),
		Annotations: runs(onNode | onPN),
		SuggestFor:  []string{"wizard", "install", "configure"},
		Long: "Make this machine the first node of a new cluster, or join it to one: ask for the settings, check the machine,\n" +
			"write the configuration, start the service and report its status. An interactive setup is rolled back after\n" +
			"120 s unless it is confirmed, in case the service address cuts you off.\n\n" +
			"Two nodes need a witness for automatic failover: with one other node, also answer witness (NAME=ADDRESS or none).\n" +
			"The witness itself answers cluster: witness, token and fingerprint.\n\n" +
			"For a private mobile network (cluster: mobile), answer mcc, mnc, hss and pcrf (an address, or none) in place of domain;\n" +
			"hss_identity and pcrf_identity, if given, must match the peers. The setup switches IPsec on, and prints what to enter in Open5GS.\n\n" +
			"Or make it a PN that creates or joins a P2P-SIP ring, and runs as the service bellwether-pn.\n\n" +
			"Or let it take web calls for an existing PBX (cluster: webcall). Its certificate is acme (with acme_directory), import, or\n" +
			"proxy (with proxy_address); presence (yes or no), port, address, public_address and administrator are optional.\n\n" +
			"With --answers nothing is asked, and a node that has started counts as confirmed. For a cluster the file may also\n" +
			"set address (of a node that is added), administrator and certificate (built-in, none, or import with certificate_file\n" +
			"and key_file); for a ring, address, public_address, certificate (none or import) and, when joining, tier (super or ordinary).\n" +
			"With offload: yes, the kernel of a cluster's node forwards relayed RTP, which then bypasses the machine's firewall.",
		Example: "  bellwether setup\n  bellwether setup --answers - <<END\n  cluster: new\n  name: n1\n  address: 192.0.2.1\n  nodes: n2=192.0.2.2 n3=192.0.2.3\n" +
			"  domain: example.org\n  service_address: 192.0.2.11\n  END\n" +
			"  bellwether setup --answers - <<END\n  cluster: join\n  token: bwjoin1-...\n  fingerprint: 1a2b-...\n  service_address: 192.0.2.12\n  END\n" +
			"  bellwether setup --answers - <<END\n  cluster: mobile\n  nodes: none\n  mcc: 001\n  mnc: 01\n  hss: 192.0.2.8\n  pcrf: 192.0.2.9\n  END\n" +
			"  bellwether setup --answers - <<END\n  cluster: new-ring\n  domain: example.org\n  END\n" +
			"  bellwether setup --answers - <<END\n  cluster: join-ring\n  token: bwpn2-...\n  END\n" +
			"  bellwether setup --answers - <<END\n  cluster: webcall\n  pbx: pbx.example.org\n  user: web\n  password: ...\n  agents: 1001 1002\n" +
			"  site: www.example.org\n  public_name: call.example.org\n  certificate: acme\n  END",
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case a.config != DefaultConfig:
				return usagef("setup writes %s, which the service reads; leave out -c and $%s", DefaultConfig, configVariable)
			case confirm:
				if err := setup.Confirm(a.config); err != nil {
					return err
				}
				a.progress("The node is running. On a voter, 'bellwether cluster token NODE' prints a join token for another.")
				return nil
			case revert:
				a.progress("setup: rolled back; 'bellwether setup --confirm' starts the node again")
				return setup.Revert(a.config)
			case a.json && answers == "":
				return usagef("with --json nothing is asked; give --answers FILE")
			}
			return a.setUp(cmd.Context(), answers, plain)
		},
	}
	c.Flags().StringVar(&answers, "answers", "", "read the answers from a `FILE`, - for standard input")
	c.Flags().BoolVar(&plain, "plain", false, "use line-mode prompts with numbered menus, as on a serial console")
	c.Flags().BoolVar(&confirm, "confirm", false, "confirm the last setup, even if it was rolled back")
	c.Flags().BoolVar(&revert, "revert", false, "roll back the setup: stop the node, and keep its data")
	return c
}

// welcome is what the program does without a command: at the first boot, the wizard; at a node or a PN, its screen.
func (a *app) welcome(c *cobra.Command, _ []string) error {
	_, attended := a.terminal()
	switch dir := a.ringDir(c); {
	case a.distant != nil || !attended || a.json || a.config != DefaultConfig:
	case dir != "":
		return a.runPNTUI(c, dir, false)
	case setup.Reverted(a.config):
		return errors.New("the setup was rolled back; 'bellwether setup --confirm' starts the node again, 'bellwether setup' starts over")
	case setup.Possible(a.config) == nil:
		return a.setUp(c.Context(), "", false)
	case exists(defaultSocket) && os.Geteuid() == 0:
		return a.tui().RunE(c, nil)
	case a.packaged() && os.Geteuid() != 0:
		if _, err := os.Lstat(a.config); errors.Is(err, os.ErrNotExist) {
			return errors.New("this machine is not a node yet; run 'sudo bellwether setup', or see 'bellwether --help'")
		}
	}
	return c.Help()
}

func (a *app) setUp(ctx context.Context, file string, plain bool) error {
	if err := setup.Possible(a.config); err != nil {
		return err
	}
	if setup.Reverted(a.config) {
		a.progress("An earlier setup was rolled back; 'bellwether setup --confirm' would start its node again.")
	}
	in := bufio.NewReader(a.in)
	answers, err := a.answers(ctx, in, file, plain)
	if err != nil {
		return err
	}
	if setup.IsRing(answers) {
		return a.setUpPN(ctx, answers)
	}
	if setup.IsWebCall(answers) {
		return a.setUpWebCalls(ctx, answers)
	}
	began, founder := time.Now(), false
	cfg, err := setup.Job{File: a.config, Answers: answers, Trial: file == "", Say: a.progress, Certify: func(cfg *config.Config, token string) (err error) {
		if founder = token == ""; founder {
			_, err = found(cfg, cfg.SIP.Domain[:min(len(cfg.SIP.Domain), 64)])
		} else {
			_, err = joining.JoinNode(ctx, machine.Machine{}, cfg, token)
		}
		return err
	}}.Apply()
	if err != nil {
		return err
	}
	r := installed{Node: cfg.Node.Name, Health: health(ctx, cfg, founder), Tokens: map[string]string{}, Open5GS: setup.Open5GS(answers)}
	if r.Health == "" {
		return errors.New("the node has started, but does not answer; 'journalctl -u bellwether' says why")
	}
	a.progress("Node %s %s.", r.Node, r.Health)
	if setup.StartsIPsec(answers) {
		a.switchIPsecOn(ctx, cfg)
	}
	if file == "" {
		left := setup.Trial - time.Since(began)
		fmt.Fprintf(a.err, "Press Enter within %.0f s to keep this setup, or it is rolled back: ", left.Seconds())
		if _, err := readLine(ctx, in); err != nil {
			return errors.New("the setup is not confirmed; 'bellwether setup --confirm' keeps it")
		}
		if err := setup.Confirm(a.config); err != nil {
			return err
		}
	}
	return a.printInstalled(cfg, r, answers, founder)
}

func (a *app) answers(ctx context.Context, in *bufio.Reader, file string, plain bool) (wizard.Answers, error) {
	script := setup.Here(ctx).Next
	var text []byte
	var err error
	switch {
	case file == "-":
		text, err = io.ReadAll(io.LimitReader(in, config.MaxSize+1))
	case file != "":
		text, err = readUpTo(file, config.MaxSize)
	case plain || !a.interactive() || strings.HasPrefix(os.Getenv("TERM"), "vt"): // as on serial lines
		return wizard.Lines(script, func(secret bool) (string, error) {
			if tty, ok := a.terminal(); ok && secret {
				line, err := a.prompt(ctx, tty, "")
				return strings.Join(line, ""), err
			}
			return readLine(ctx, in)
		}, a.direct)
	default:
		return wizard.Screen("Bellwether "+a.hooks.Version+": first boot", script, screens.Options(ctx, os.Environ())...)
	}
	if err != nil {
		return nil, fmt.Errorf("read the answers: %w", err)
	}
	given, err := setup.ParseAnswers(text)
	if err != nil {
		return nil, err
	}
	return setup.Given(script, given)
}

// health waits until a node serves, unless that takes others, and says how it is; "" if it
// does not answer.
func health(ctx context.Context, cfg *config.Config, founder bool) string {
	const waits = "is running, and will serve once a quorum of the nodes is up"
	if founder && len(cfg.Cluster.Controllers) > 1 {
		return waits
	}
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	for how := ""; ; {
		if s, err := c.Status(ctx); err == nil {
			serving := slices.DeleteFunc(s.Workers, func(w api.Worker) bool { return w.Node != cfg.Node.Name || !w.Connected })
			if how = "is running, but not all of its workers are active yet; see 'bellwether status'"; !s.Quorum {
				how = waits
			} else if cfg.Witness() {
				return "is running as a witness; 'bellwether node list' shows the voters"
			} else if len(serving) == len(cfg.Workers) {
				return fmt.Sprintf("serves phones at %s; 'bellwether node list' shows which other nodes are up", cfg.SIP.Address)
			}
		} else if ctx.Err() == nil {
			how = ""
		}
		select {
		case <-ctx.Done():
			return how
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// installed is the result of a setup.
type installed struct {
	Node        string            `json:"node"`
	Health      string            `json:"health"`
	Fingerprint string            `json:"fingerprint,omitempty"`
	Tokens      map[string]string `json:"tokens"`            // of a founder, by the node that is to join
	Open5GS     string            `json:"open5gs,omitempty"` // what to enter there
}

func (a *app) printInstalled(cfg *config.Config, r installed, answers wizard.Answers, founder bool) error {
	var text strings.Builder
	text.WriteString(r.Open5GS)
	if ca, err := pki.LoadCA(caDir(cfg)); err == nil && founder {
		r.Fingerprint = joining.Short(ca.Fingerprint())
		members := cfg.InitialMembership()
		for _, in := range setup.Invitations(answers) {
			t, err := joining.Invite(cfg, members, in)
			if err != nil {
				return err
			}
			r.Tokens[in.Node] = t.Text
			fmt.Fprintf(&text, "\nOn %s, within 30 minutes, run 'sudo bellwether' and join with this token\n%s\nand the fingerprint %s\n", in.Node, t.Text, r.Fingerprint)
		}
	}
	if a.json {
		return a.print(r)
	}
	if cfg.Witness() {
		return nil
	}
	if len(knownNodes(cfg)) == 2 {
		fmt.Fprintf(&text, "\nTwo machines fail over automatically only with a witness, which may be a small machine in another subnet:\n"+
			"  sudo bellwether cluster token NAME --role witness\nNote that %s.\n", joining.WitnessSecrets)
	}
	next := nextUser
	if setup.IsMobile(answers) {
		next = nextForHandsets
	}
	fmt.Fprintf(a.out, "%s\n"+
		"Next, once a quorum of the nodes is up:\n%s"+
		"  sudo bellwether tui\n"+
		"  copy %s to a safe place; backups need it\n",
		&text, next, backup.KeyFile(cfg.Node.DataDir))
	return nil
}

// operationsLog keeps what setups and upgrades said, which outlasts their terminal.
const operationsLog = "/var/log/bellwether/operations.log"

// progress tells how far something is.
func (a *app) progress(format string, args ...any) {
	line := clean(fmt.Sprintf(format, args...))
	fmt.Fprintln(a.err, line)
	if f, err := os.OpenFile(operationsLog, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640); err == nil { // with the package, for root
		fmt.Fprintln(f, time.Now().Format(time.RFC3339), line)
		f.Close()
	}
}
