package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const (
	tokenWithin = 5 * time.Second
	maxJoined   = 1 << 20 // bytes of a bundle
)

func (a *app) clusterToken() *cobra.Command {
	var good time.Duration
	var role, revoke string
	var list bool
	c := &cobra.Command{
		Use:         "token NODE",
		Short:       "Create a join token for another machine",
		Annotations: runs(onNode),
		Long: "Create a token with which another machine joins the cluster. Run this on a voter, which must\n" +
			"be running when the token is used. The token is valid once, for the named node and role, for the\n" +
			"given time; it replaces any earlier token for that node. A new name adds a node to the running cluster;\n" +
			"the name of a member is for a machine that takes its place.\n" +
			"The token tells the new machine which certificate authority to trust, so transfer it over a confidential,\n" +
			"authenticated channel.",
		Example:           "  bellwether cluster token n2 -c n1.yaml\n  bellwether cluster token n6 --role worker --for 2h\n  bellwether cluster token w --role witness\n  bellwether cluster token --list\n  bellwether cluster token --revoke n2",
		Args:              between(0, "the name of a NODE"),
		ValidArgsFunction: a.otherNodes,
		PreRunE:           a.readsData,
		RunE: func(cmd *cobra.Command, args []string) error {
			if n := len(args); (list || revoke != "") != (n == 0) || list && revoke != "" {
				return usagef("%s needs the name of a NODE, --list, or --revoke NODE; see %s --help", cmd.CommandPath(), cmd.CommandPath())
			}
			cfg, err := config.Load(a.config)
			if err != nil {
				return err
			}
			if cfg.Standalone {
				return errors.New("this machine only takes web calls, and no node can join it; for failover, set up a cluster as docs/guides/webcall.md shows")
			}
			if _, err := os.Stat(filepath.Join(caDir(cfg), pki.CAKeyFile)); errors.Is(err, fs.ErrNotExist) {
				return notFounder(cfg)
			} else if err != nil {
				return fmt.Errorf("look for the certificate authority: %w", err)
			}
			book := joining.Book{Dir: caDir(cfg)}
			switch {
			case list:
				return a.listTokens(book)
			case revoke != "":
				return a.revokeToken(book, revoke)
			case args[0] == "list" && role == "":
				return usagef("use --list to list the tokens, or add --role for a node with the name list")
			}
			return a.makeToken(cfg, args[0], role, good)
		},
	}
	c.Flags().DurationVar(&good, "for", joining.DefaultValidity, "how long the token is valid, such as 30m or 2h, at most 168h")
	c.Flags().StringVar(&role, "role", "", "`ROLE` of a new node: controller (the default); worker, which votes only in place of a lost controller; or witness, which only votes")
	c.Flags().BoolVar(&list, "list", false, "list the tokens, without their secrets")
	c.Flags().StringVar(&revoke, "revoke", "", "revoke the tokens of a `NODE`")
	return c
}

func (a *app) makeToken(cfg *config.Config, node, role string, good time.Duration) error {
	if role != "" && !joining.IsRole(role) {
		return usagef("there is no role %q; write --role controller, worker or witness", role)
	}
	if good <= 0 || good > joining.Longest {
		return usagef("a token cannot be valid for %v; use --for with at most %v", good, joining.Longest)
	}
	t, err := newToken(cfg, api.JoinTokenRequest{Node: node, Role: role, Validity: good})
	if err != nil {
		return err
	}
	if a.json {
		return a.print(t)
	}
	fmt.Fprintln(a.out, t.Token)
	if t.Replaced {
		fmt.Fprintf(a.err, "the previous token of node %s is revoked; this one replaces it\n", node)
	}
	for _, line := range t.Effects {
		fmt.Fprintln(a.err, clean(line))
	}
	fmt.Fprintf(a.err, "valid once, for node %s, until %s, while this node runs\nnext, on %s: bellwether cluster join - -c FILE\n(it reads the token from standard input)\n", node, stamp(t.Expires), node)
	fmt.Fprintf(a.err, "or there, with the package: bellwether setup; the fingerprint is %s\n", t.Fingerprint)
	return nil
}

// newToken asks the running node, which records the token in the audit log. If the node is
// stopped or has no quorum, the token is made from its files.
func newToken(cfg *config.Config, r api.JoinTokenRequest) (api.JoinToken, error) {
	ctx, cancel := context.WithTimeout(context.Background(), tokenWithin)
	defer cancel()
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	if t, err := c.CreateJoinToken(ctx, r); err == nil {
		return t, nil
	}
	m, err := identity.Members(cfg)
	if err != nil {
		return api.JoinToken{}, err
	}
	in := joining.Invitation{Node: r.Node, Role: r.Role, Validity: r.Validity}
	for _, n := range knownNodes(cfg) {
		if n.Name == r.Node {
			in.Service, in.Witness = n.Service, n.Witness
		}
	}
	t, err := joining.Invite(cfg, m, in)
	return t.API(), err
}

// knownNodes are the nodes that the node here lists; none if it does not run.
func knownNodes(cfg *config.Config) []api.Node {
	ctx, cancel := context.WithTimeout(context.Background(), lookIn)
	defer cancel()
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	all, _ := c.Nodes(ctx)
	return all
}

func (a *app) listTokens(book joining.Book) error {
	all, err := book.List()
	if err != nil {
		return err
	}
	now := time.Now()
	if a.json {
		type entry struct {
			joining.Entry
			State string `json:"state"` // open, used or expired
		}
		list := []entry{}
		for _, e := range all {
			list = append(list, entry{e, e.State(now)})
		}
		return a.print(list)
	}
	t := a.table(a.out, "NODE", "ROLE", "STATE", "MADE", "EXPIRES")
	for _, e := range all {
		t.add(e.Node, e.Role, e.State(now), e.Made, e.Expires)
	}
	return t.end()
}

func (a *app) revokeToken(book joining.Book, node string) error {
	n, err := book.Revoke(node, time.Now())
	if err != nil {
		return err
	}
	if n == 0 {
		return fmt.Errorf("node %s has no token that is still valid; 'bellwether cluster token --list' shows all", node)
	}
	if a.json {
		return a.print(struct {
			Node    string `json:"node"`
			Revoked int    `json:"revoked"`
		}{node, n})
	}
	fmt.Fprintf(a.out, "the token of node %s is revoked\n", node)
	return nil
}

func (a *app) clusterJoin() *cobra.Command {
	return &cobra.Command{
		Use:         "join TOKEN|FILE|-",
		Short:       "Join this machine to a cluster",
		Annotations: runs(onNode),
		Long: "Join this machine to a cluster, with a token from bellwether cluster token or a file from\n" +
			"bellwether cluster issue, both run on a voter. With a token, that voter must be running;\n" +
			"its identity and this machine's clock are checked first, and the key is generated locally.\n" +
			"Arguments are visible in the process list: give - to read the token from standard input, or the\n" +
			"name of a file that contains it.",
		Example: "  bellwether cluster join - -c n2.yaml < token\n  bellwether cluster join n2.tar -c n2.yaml",
		Args:    exactly("a TOKEN, a FILE that holds one or that bellwether cluster issue wrote, or -"),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := config.Load(a.config)
			if err != nil {
				return err
			}
			from, err := a.joinFrom(args[0])
			if err != nil {
				return err
			}
			var b *pki.Bundle
			if from.byToken {
				b, err = joining.JoinNode(cmd.Context(), machine.Machine{}, cfg, string(from.text))
			} else {
				b, err = joinByFile(cfg, args[0], from.text)
			}
			if err != nil {
				return err
			}
			if a.json {
				return a.print(struct {
					Cluster pki.Cluster `json:"cluster"`
					Node    string      `json:"node"`
				}{b.Cluster, b.Node})
			}
			then := ""
			if !from.byToken {
				then = "; delete " + clean(args[0])
			}
			fmt.Fprintf(a.out, "this is now node %s of cluster %s (%s)%s\nnext: bellwether node -c %s\n", b.Node, clean(b.Cluster.Name), b.Cluster.ID, then, clean(a.config))
			return nil
		},
	}
}

// joinSource is what join was given: the text of a token, or a bundle.
type joinSource struct {
	byToken bool
	text    []byte
}

func (a *app) joinFrom(arg string) (joinSource, error) {
	if strings.HasPrefix(arg, joining.Prefix) {
		return joinSource{byToken: true, text: []byte(arg)}, nil
	}
	in := a.in
	if arg != "-" {
		f, err := os.Open(arg)
		if errors.Is(err, fs.ErrNotExist) {
			return joinSource{}, fmt.Errorf("%q is neither a token, which begins with %s, nor a file", arg, joining.Prefix)
		}
		if err != nil {
			return joinSource{}, fmt.Errorf("read the token or bundle: %w", err)
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, maxJoined))
	if err != nil {
		return joinSource{}, fmt.Errorf("read the token or bundle: %w", err)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		if arg == "-" {
			arg = "standard input"
		}
		return joinSource{}, fmt.Errorf("%s is empty; give it the token that bellwether cluster token printed", arg)
	}
	byToken := arg == "-" || bytes.HasPrefix(bytes.TrimSpace(text), []byte(joining.Prefix))
	return joinSource{byToken: byToken, text: text}, nil
}

func joinByFile(cfg *config.Config, path string, file []byte) (*pki.Bundle, error) {
	b, err := pki.ReadTar(bytes.NewReader(file))
	if err != nil {
		return nil, fmt.Errorf("%w; %s is not a file that bellwether cluster issue wrote", err, path)
	}
	if b.Node != cfg.Node.Name {
		return nil, fmt.Errorf("%s is for node %s, but %s is for node %s; run this on %s", path, b.Node, cfg.File, cfg.Node.Name, b.Node)
	}
	return b, joining.Install(cfg, b)
}

func (a *app) clusterRenew() *cobra.Command {
	return &cobra.Command{
		Use:         "renew",
		Short:       "Renew this node's certificate now",
		Annotations: runs(onNode),
		Long: "Renew this node's certificate now. A node renews it automatically after two thirds of its lifetime.\n" +
			"A node without the CA key needs a running voter. Connections switch to the new certificate automatically.",
		Example: "  bellwether cluster renew -c n2.yaml",
		Args:    exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := config.Load(a.config)
			if err != nil {
				return err
			}
			members, err := identity.Members(cfg)
			if err != nil {
				return err
			}
			r := &joining.Renewer{
				Dir: identity.Dir(cfg.Node.DataDir), CADir: caDir(cfg), Node: cfg.Node.Name, Addresses: []netip.Addr{cfg.Cluster.Address.Addr()},
				Domain: cfg.SIP.Domain, Members: func() state.Membership { return members },
			}
			// Where the CA is, also a certificate that is no longer good will do.
			if id, err := identity.Load(cfg.Node.DataDir, cfg.Node.Name); err == nil || !joining.Founder(r.CADir) {
				if err != nil {
					return err
				}
				m, err := mesh.Dialer(id.Mesh("", slog.New(slog.DiscardHandler)))
				if err != nil {
					return err
				}
				defer m.Close()
				r.Dial = m.Dial
			}
			cert, err := r.Renew(cmd.Context())
			if err != nil {
				return err
			}
			if a.json {
				return a.print(struct {
					Node    string    `json:"node"`
					Expires time.Time `json:"expires"`
				}{cert.Node, cert.NotAfter})
			}
			fmt.Fprintf(a.out, "the certificate of node %s is valid until %s\n", cert.Node, stamp(cert.NotAfter))
			return nil
		},
	}
}
