package cli

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
)

func (a *app) configCheck() *cobra.Command {
	return &cobra.Command{
		Use:         "check",
		Short:       "Check a node's own file without starting anything",
		Annotations: runs(onNode | onPN),
		Long: "Validate a configuration without starting anything. Print a summary, or each error with its line and\n" +
			"a fix. Whether the addresses belong to this machine is checked when the node starts.\n" +
			"At a PN, check its pn.json.",
		Example:    "  bellwether config check -c n1.yaml",
		SuggestFor: []string{"test", "validate", "lint", "verify"},
		Args:       exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if dir := a.onlyPN(c); dir != "" {
				return a.checkPNSettings(dir)
			}
			cfg, err := config.Load(a.config)
			if err != nil && isWholeConfiguration(a.config) {
				return api.Errorf(api.Invalid, "%s is a whole configuration, and not a node's own file", a.config).Advise("check it with 'bellwether config diff " + api.ShellQuote(a.config) + "'")
			} else if err != nil {
				return err
			}
			if a.json {
				return a.print(summary(cfg))
			}
			return a.printSummary(summary(cfg))
		},
	}
}

// configSummary is what a configuration means.
type configSummary struct {
	File        string          `json:"file"`
	OK          bool            `json:"ok"` // always: what is wrong is an error
	Node        string          `json:"node"`
	Isolation   string          `json:"isolation"`
	DataDir     string          `json:"data_dir"`
	AdminSocket string          `json:"admin_socket"`
	Cluster     string          `json:"cluster_address"`
	Controllers []string        `json:"controllers"`
	Domain      string          `json:"domain"`
	Entries     []string        `json:"entries"` // of the P-, I- and S-CSCF; with a second address, of them again
	Workers     []workerSummary `json:"workers"`
	Metrics     string          `json:"metrics"`
	Log         string          `json:"log"`
	Standalone  bool            `json:"standalone,omitempty"` // only web calls
	Strangers   int             `json:"flood_strangers"`      // its default depends on the machine
}

type workerSummary struct {
	ID   string `json:"id"`
	Kind string `json:"kind"`
}

func summary(c *config.Config) configSummary {
	s := configSummary{
		File: c.File, OK: true, Standalone: c.Standalone, Node: c.Node.Name, Isolation: string(c.Node.Isolation), DataDir: c.Node.DataDir, AdminSocket: c.AdminSocket(),
		Cluster: c.Cluster.Address.String(), Domain: c.SIP.Domain, Entries: []string{}, Workers: []workerSummary{},
		Metrics: c.Metrics.Listen.String(), Log: strings.ToLower(c.Log.Level.String()) + " " + c.Log.Format,
		Strangers: c.Flood.Strangers,
	}
	for _, m := range c.Cluster.Controllers {
		s.Controllers = append(s.Controllers, m.Name)
	}
	if saved, _ := identity.SavedMembers(c.Node.DataDir); saved.Revision > 0 { // the data directory may be unreadable
		s.Controllers = memberNames(saved)
	}
	for _, addr := range []netip.Addr{c.SIP.Address, c.SIP.Address6} {
		if !addr.IsValid() {
			continue
		}
		for _, port := range []uint16{c.SIP.PCSCF, c.SIP.ICSCF, c.SIP.SCSCF} {
			s.Entries = append(s.Entries, netip.AddrPortFrom(addr, port).String())
		}
	}
	for _, w := range c.Workers {
		s.Workers = append(s.Workers, workerSummary{w.ID, string(w.Kind)})
	}
	return s
}

func (a *app) printSummary(s configSummary) error {
	var workers []string
	for _, w := range s.Workers {
		workers = append(workers, w.ID+" ("+w.Kind+")")
	}
	fmt.Fprintf(a.out, "%s is ok\n", clean(s.File))
	t := newTable(a.folded(), "Node", s.Node+", isolation "+s.Isolation)
	t.add("Data", s.DataDir)
	t.add("Admin socket", s.AdminSocket)
	if s.Standalone {
		t.add("Mode", "web calls for an existing PBX")
		t.add("Metrics", s.Metrics)
		return t.end()
	}
	t.add("Cluster", s.Cluster+", controllers "+strings.Join(s.Controllers, " "))
	t.add("Domain", s.Domain)
	for e := range slices.Chunk(s.Entries, 3) {
		t.add("SIP", "P-CSCF "+e[0]+", I-CSCF "+e[1]+", S-CSCF "+e[2])
	}
	if len(s.Entries) == 0 {
		t.add("SIP", "none: this node is a witness")
	}
	t.add("Workers", strings.Join(workers, " "))
	t.add("Limits", fmt.Sprint("flood.strangers ", s.Strangers))
	t.add("Metrics", s.Metrics)
	t.add("Log", s.Log)
	return t.end()
}
