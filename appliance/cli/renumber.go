package cli

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/state"
)

// newAddresses are the flags that replace addresses of a configuration.
type newAddresses struct{ cluster, service, service6 string }

func (n *newAddresses) flags(c *cobra.Command) {
	c.Flags().StringVar(&n.cluster, "cluster-address", "", "this machine's new cluster `ADDRESS`, with or without a port (default: cluster.address)")
	n.serviceFlags(c)
}

func (n *newAddresses) serviceFlags(c *cobra.Command) {
	c.Flags().StringVar(&n.service, "service-address", "", "this node's new service `ADDRESS` (default: sip.address)")
	c.Flags().StringVar(&n.service6, "service-address6", "", "its new second service `ADDRESS`, IPv6 (default: sip.address6)")
}

// in returns a configuration with the addresses of the flags, and with cluster addresses by node.
func (n newAddresses) in(cfg *config.Config, nodes map[string]netip.AddrPort) (_ *config.Config, err error) {
	if n == (newAddresses{}) && nodes == nil {
		return cfg, nil
	}
	to := config.Addresses{Cluster: nodes}
	if n.cluster != "" {
		own, err := config.ParseClusterAddress(n.cluster, cfg.Cluster.Address.Port())
		if err != nil {
			return nil, usagef("--cluster-address %.60q %v; write one such as 192.0.2.1", n.cluster, err)
		}
		to.Cluster = map[string]netip.AddrPort{cfg.Node.Name: own}
	}
	if to.Service, err = config.ParseServiceAddress(n.service); n.service != "" && err != nil {
		return nil, usagef("--service-address %.60q %v; write one such as 192.0.2.11", n.service, err)
	}
	if to.Service6, err = config.ParseServiceAddress(n.service6); n.service6 != "" && err != nil {
		return nil, usagef("--service-address6 %.60q %v; write one such as 2001:db8::11", n.service6, err)
	}
	if cfg, err = cfg.Renumbered(to); err != nil {
		return nil, err
	}
	return cfg, checkNewAddresses(cfg)
}

// save writes the configuration, if a flag was given.
func (n newAddresses) save(cfg *config.Config) error {
	if n == (newAddresses{}) {
		return nil
	}
	return saveConfig(cfg)
}

func saveConfig(cfg *config.Config) error {
	if old, err := config.Load(cfg.File); err == nil && old.Text == cfg.Text {
		return nil
	}
	if err := durable.Rewrite(cfg.File, []byte(cfg.Text)); err != nil {
		return fmt.Errorf("write %s: %w; fix that, then run this again", cfg.File, err)
	}
	return nil
}

// checkPresent refuses a cluster address that this machine lacks.
func checkPresent(cfg *config.Config, advice string) error {
	at := cfg.Cluster.Address.Addr()
	if p, err := hostaddr.Find(at, ""); err == nil && !p.Present && !at.IsLoopback() {
		return fmt.Errorf("node %s has the address %s, which this machine lacks; %s", cfg.Node.Name, at, advice)
	}
	return nil
}

const giveAddresses = "use the machine with that address, or give --cluster-address and --service-address"

// checkNewAddresses refuses addresses with which the node would not start on this machine.
func checkNewAddresses(cfg *config.Config) error {
	if err := checkPresent(cfg, "configure its network first"); err != nil {
		return err
	}
	for i, a := range []netip.Addr{cfg.SIP.Address, cfg.SIP.Address6} {
		if !a.IsValid() || a.IsLoopback() {
			continue
		}
		if p, err := hostaddr.SystemHook().Find(a, cfg.SIP.Interface); err == nil && p.Interface == 0 {
			return fmt.Errorf("the service address %s is in no subnet of this machine; give a free address of its subnet with %s", a, []string{"--service-address", "--service-address6"}[i])
		}
	}
	return nil
}

// moveTo is backup.MoveTo, for this machine.
func moveTo(cfg *config.Config, st *state.State) (backup.Move, error) {
	m, err := backup.MoveTo(cfg, st)
	if err == nil && m.Moved() {
		err = checkNewAddresses(cfg)
	}
	return m, err
}

// printMove ends the plan of a restore or a recovery.
func (a *app) printMove(cfg *config.Config, m backup.Move) {
	names := memberNames(m.Members)
	if !m.Moved() || cfg.Standalone {
		a.others(cfg, names)
		return
	}
	_, _ = fmt.Fprintf(a.out, "Moves        node %s from %s to %s\n", cfg.Node.Name, clean(m.From.ClusterAddr), m.To.ClusterAddr)
	if len(m.Dropped) > 0 {
		_, _ = fmt.Fprintf(a.out, "Drops        the service addresses %s\n", strings.Trim(fmt.Sprint(m.Dropped), "[]"))
		a.printAddressChange(cfg)
	}
	if names = slices.DeleteFunc(names, func(n string) bool { return n == cfg.Node.Name }); len(names) > 0 {
		_, _ = fmt.Fprintf(a.out, "For %s: keep the old node stopped. Join it at its new address, with an empty data\n"+
			"directory and a token: 'bellwether cluster token NODE'.\n", clean(strings.Join(names, ", ")))
	}
}

// printAddressChange says who else has to learn of new service addresses.
func (a *app) printAddressChange(cfg *config.Config) {
	at := "a new service address"
	if !cfg.Witness() {
		at = cfg.SIP.Address.String()
	}
	_, _ = fmt.Fprintf(a.out, "Phones       must register again, at %s or another node's address;\n"+
		"             'bellwether cluster srv' prints the new DNS records\n"+
		"Trunks       a provider that knows the cluster by its address needs the new one;\n"+
		"             behind a NAT, change the setting %s\n"+
		"Certificates stay valid; replace one for phones that names an old address\n", at, state.MediaPublicSetting)
}

func (a *app) clusterRenumber() *cobra.Command {
	var to newAddresses
	var f consent
	c := &cobra.Command{
		Use: "renumber NODE=ADDRESS...", Short: "Give the nodes of a stopped cluster other addresses",
		Annotations: runs(onNode),
		Long: "Give the nodes of a stopped cluster other addresses, and keep all their data. Stop every node and change\n" +
			"the machines' networks. Run this on every node, with the same list of new cluster addresses and with its own\n" +
			"new service address, then start the nodes. The command rewrites the configuration file.",
		Example:    "  bellwether cluster renumber n1=10.1.0.1 n2=10.1.0.2 n3=10.1.0.3 \\\n    --service-address 10.1.0.11",
		SuggestFor: []string{"move", "readdress", "relocate"},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("%s needs NODE=ADDRESS for each node that moves; see %[1]s --help", cmd.CommandPath())
			}
			if err := a.shows(f); err != nil {
				return err
			}
			r, err := a.renumbering(args, to)
			if err != nil {
				return err
			}
			if !a.json {
				a.printRenumbering(r)
			}
			if !f.dry {
				held, err := stopped(r.cfg)
				if err != nil {
					return err
				}
				defer func() { _ = held.Close() }()
				if err := a.agree(cmd.Context(), f); err != nil {
					return err
				}
				if err := r.save(); err != nil {
					return err
				}
				_, _ = fmt.Fprintf(a.err, "done; do the same on every other node, then start each: %s\n", a.starter())
			}
			if a.json {
				return a.print(r.members.Members)
			}
			return nil
		},
	}
	to.serviceFlags(c)
	f.flags(c)
	return c
}

// renumbering is a node's configuration and membership at the new addresses.
type renumbering struct {
	cfg             *config.Config
	before, members state.Membership
}

func (a *app) renumbering(args []string, to newAddresses) (r renumbering, err error) {
	cfg, _, err := a.offline()
	if err != nil {
		return r, err
	}
	if r.before, err = identity.Members(cfg); err != nil {
		return r, err
	}
	nodes, texts := map[string]netip.AddrPort{}, map[string]string{}
	for _, arg := range args {
		name, text, _ := strings.Cut(arg, "=")
		member, known := r.before.Member(name)
		if !known || texts[name] != "" {
			return r, usagef("%.40q is not a node, or is named twice; write NODE=ADDRESS once for each of %s that moves", name, strings.Join(memberNames(r.before), ", "))
		}
		old, _ := netip.ParseAddrPort(member.Addr) // validated when read
		if nodes[name], err = config.ParseClusterAddress(text, old.Port()); err != nil {
			return r, usagef("%.60q %v; write %s=192.0.2.1, for example", text, err, name)
		}
		texts[name] = nodes[name].String()
	}
	if r.cfg, err = to.in(cfg, nodes); err != nil {
		return r, err
	}
	r.members = r.before.At(texts)
	if own, _ := r.members.Member(cfg.Node.Name); own.Addr != r.cfg.Cluster.Address.String() {
		return r, usagef("cluster.address has changed; add %s=%s, on every node", cfg.Node.Name, r.cfg.Cluster.Address)
	}
	if r.members.Revision > 0 {
		err = r.members.Validate()
	}
	return r, cmp.Or(err, r.checkPeers())
}

// checkPeers refuses an address at which this node could not reach another.
func (r renumbering) checkPeers() error {
	own := r.cfg.Cluster.Address.Addr()
	for _, m := range r.members.Members {
		at, _ := netip.ParseAddrPort(m.Addr) // validated when read
		switch a := at.Addr(); {
		case a == own:
		case a == r.cfg.SIP.Address || a == r.cfg.SIP.Address6:
			return usagef("%s would be both the address of %s and the service address of %s; choose a free one", a, m.Name, r.cfg.Node.Name)
		case a.IsLoopback() != own.IsLoopback() || !a.IsLoopback() && !a.IsGlobalUnicast():
			return usagef("%s cannot be reached at %s from %s; write the address of its machine", m.Name, a, own)
		}
	}
	return nil
}

func (a *app) printRenumbering(r renumbering) {
	for i, m := range r.members.Members {
		if old := r.before.Members[i].Addr; old != m.Addr {
			_, _ = fmt.Fprintf(a.out, "Moves        node %s from %s to %s\n", m.Name, old, m.Addr)
		} else {
			_, _ = fmt.Fprintf(a.out, "Stays        node %s at %s\n", m.Name, m.Addr)
		}
	}
	_, _ = fmt.Fprintf(a.out, "Plan         %s gets the new addresses\nKeeps        subscribers, trunks, mailboxes, attendants and call records\n", clean(r.cfg.File))
	a.printAddressChange(r.cfg)
}

// save can be repeated after a failure.
func (r renumbering) save() error {
	dir := r.cfg.Node.DataDir
	if err := identity.MarkRenumbered(dir, true); err != nil {
		return err
	}
	if err := identity.SaveMembers(dir, r.members); err != nil {
		return err
	}
	return saveConfig(r.cfg)
}
