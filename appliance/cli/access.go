package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/access"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
)

// accessVariable is the environment variable that names an access file where no
// flag does.
const accessVariable = "BELLWETHER_ACCESS"

// longestAccess is how long access can be granted for, in days.
const longestAccess = 3650

// ownAccess is the access file that is used on a machine without a node, where
// none is named.
func ownAccess() string {
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "bellwether", "access.pem")
}

// remoteFile is the access file by which the cluster is reached; "": the node of
// this machine is meant. What is named on the command line comes first, then what
// the environment names, then a node that is configured here.
func (a *app) remoteFile(c *cobra.Command) (string, error) {
	named := func(flag string) bool { return c.Flags().Changed(flag) }
	remote := named("cluster") || named("access")
	switch variable := os.Getenv(accessVariable); {
	case remote && named("socket"):
		return "", usagef("--socket is for a local node, --cluster and --access for a remote one; use only one of them")
	case a.pass != "":
		return a.pass, nil
	case !remote && (named("socket") || named("config") || a.dir != ""):
		return "", nil
	case variable != "":
		return variable, nil
	case remote:
		return ownAccess(), nil
	case a.config != DefaultConfig || exists(DefaultConfig) || exists(defaultSocket) || !exists(ownAccess()):
		return "", nil
	}
	return ownAccess(), nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// remote returns a client that reaches the cluster from another machine.
func (a *app) remote(file string) (*api.Client, error) {
	p, err := access.Load(file)
	if err != nil {
		return nil, err
	}
	return p.Client(a.at...)
}

func (a *app) accesses() *cobra.Command {
	return group("access", "Manage remote access to the cluster", []string{"role", "roles", "login"},
		a.accessGrant(), a.accessRevoke(), a.accessResume(), a.accessList(), a.accessShow())
}

func (a *app) accessGrant() *cobra.Command {
	var role, out string
	var days int
	c := &cobra.Command{
		Use: "grant NAME", Short: "Create an access file for use with --cluster", Args: exactly("the NAME of an operator"),
		Annotations: runs(onNode),
		Long: "Create an access file for working with the cluster from another machine. Run this on a voter.\n" +
			"A viewer can only read; an operator can also fail over, drain, ban and see the SIP messages of\n" +
			"calls; an administrator can do everything. The file contains a private key: transfer it securely,\n" +
			"and delete it here. Any earlier access under that name is revoked.",
		Example: "  bellwether access grant alice --role operator\n  bellwether access grant bob --role viewer --days 30 -o bob.pem",
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if err := api.CheckGrantee(name); err != nil {
				return err
			}
			if r := api.Role(role); !r.Includes(r) {
				return usagef("there is no role %q; write --role viewer, operator or administrator", role)
			}
			if days < 1 || days > longestAccess {
				return usagef("access cannot last %d days; use --days with 1 to %d", days, longestAccess)
			}
			cfg, err := config.Load(a.config)
			if err != nil {
				return err
			}
			ca, err := pki.LoadCA(caDir(cfg))
			if errors.Is(err, fs.ErrNotExist) {
				return notFounder(cfg)
			} else if err != nil {
				return err
			}
			members, err := identity.Members(cfg)
			if err != nil {
				return err
			}
			var at []string
			for _, m := range members.Members {
				at = append(at, m.Addr)
			}
			grant, text, err := access.Issue(ca, name, api.Role(role), time.Duration(days)*24*time.Hour, at)
			if err != nil {
				return err
			}
			if out == "" {
				out = name + ".pem"
			}
			if err := a.grant(cmd, ca.Cluster, grant, text, out); err != nil {
				return err
			}
			if a.json {
				return a.print(struct {
					api.Grant
					File string `json:"file"`
				}{grant, out})
			}
			fmt.Fprintf(a.out, "%s lets %s work as %s until %s\nnext, on another machine: bellwether status --access %s\n", clean(out), name, role, stamp(grant.Until), clean(filepath.Base(out)))
			return nil
		},
	}
	c.Flags().StringVar(&role, "role", string(api.Viewer), "`ROLE`: viewer, operator or administrator")
	c.Flags().IntVar(&days, "days", 365, "validity in days")
	c.Flags().StringVarP(&out, "output", "o", "", "write to this `FILE` (default: NAME.pem)")
	return c
}

// grant tells the cluster, and writes the file if that worked. Another cluster,
// which an access file may lead to, would take it in the place of its own grant.
func (a *app) grant(cmd *cobra.Command, of pki.Cluster, g api.Grant, text []byte, path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists; remove it or name another file with --output", path)
	}
	if err != nil {
		return fmt.Errorf("write the access file: %w", err)
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err == nil {
		err = a.askWithin(changeIn, func(ctx context.Context, c *api.Client, _ []string) error {
			st, err := c.Status(ctx)
			if err != nil {
				return err
			}
			if st.Cluster != "" && st.Cluster != of.ID {
				return api.Errorf(api.Conflict, "the running node belongs to cluster %s (%s), but the local certificate authority to cluster %s (%s)", st.Name, st.Cluster, of.Name, of.ID).
					Advise("name the node of this machine with -c FILE")
			}
			return c.Grant(ctx, g)
		})(cmd, nil)
	}
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

func (a *app) accessRevoke() *cobra.Command {
	return &cobra.Command{
		Use: "revoke NAME", Short: "Revoke an operator's remote access", Args: exactly("the NAME of an operator"),
		Annotations: runs(onNode | bySSH),
		Long: "Revoke an operator's remote access. Open connections close within a second on every node that\n" +
			"reaches a quorum.",
		Example:    "  bellwether access revoke alice",
		SuggestFor: []string{"remove", "delete"},
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			if err := c.Revoke(ctx, args[0]); err != nil {
				return err
			}
			if a.json {
				return a.print(struct {
					Name string `json:"name"`
				}{args[0]})
			}
			fmt.Fprintf(a.out, "remote access of %s is revoked\n", clean(args[0]))
			return nil
		}),
		ValidArgsFunction: a.completed(grantees),
	}
}

func grantees(ctx context.Context, c *api.Client, _ string) ([]string, error) {
	all, err := c.Grants(ctx)
	var names []string
	for _, g := range all {
		names = append(names, g.Name)
	}
	return names, err
}

func (a *app) accessResume() *cobra.Command {
	return &cobra.Command{
		Use: "resume NAME", Short: "Let an access file work again after a restore", Args: exactly("the NAME of an operator"),
		Annotations: runs(onNode | bySSH),
		Long: "A restore on a machine without the cluster's log cannot tell which access was revoked after the\n" +
			"backup, and suspends all. This lets one operator's file work again.",
		Example: "  bellwether access resume alice",
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			all, err := c.Grants(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(all, func(g api.Grant) bool { return g.Name == args[0] })
			if i < 0 {
				return api.Errorf(api.NotFound, "%.70q has no access", args[0]).Advise("make a new file with 'bellwether access grant'")
			}
			g := all[i]
			g.Suspended = false
			if err := c.Grant(ctx, g); err != nil {
				return err
			}
			if a.json {
				return a.print(g)
			}
			fmt.Fprintf(a.out, "%s may work as %s until %s\n", clean(g.Name), clean(string(g.Role)), stamp(g.Until))
			return nil
		}),
		ValidArgsFunction: a.completed(grantees),
	}
}

func (a *app) accessList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the operators with remote access", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		RunE: a.askWithin(lookIn, func(ctx context.Context, c *api.Client, _ []string) error {
			all, err := c.Grants(ctx)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(all)
			}
			t := a.table(a.out, "NAME", "ROLE", "UNTIL")
			for _, g := range all {
				if g.Suspended {
					t.add(g.Name, g.Role, "suspended")
					continue
				}
				t.add(g.Name, g.Role, g.Until)
			}
			return t.end()
		}),
	}
}

func (a *app) accessShow() *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Show your identity and role", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		SuggestFor:  []string{"whoami", "who", "me"},
		RunE: a.askWithin(lookIn, func(ctx context.Context, c *api.Client, _ []string) error {
			is, err := c.Access(ctx)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(is)
			}
			fmt.Fprintf(a.out, "%s, %s\n", clean(is.Who), clean(string(is.Role)))
			return nil
		}),
	}
}
