package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

// maxFallbacks is how many PNs of other sites the records of a site name.
const maxFallbacks = 2

const fallbackWarning = "a phone that falls back to another site sends its emergency calls over that site's trunks, so they show that site's " +
	"location, or fail if it has none; leave out the records of priority 20 where that is worse than no service"

func (a *app) pnSRV(dir *string) *cobra.Command {
	var zone []string
	return askPN(a, dir, &cobra.Command{
		Use: "srv", Short: "Print the DNS records by which phones find the PNs", Args: exactly(), SuggestFor: []string{"dns", "zone"},
		Annotations: runs(onPN),
		Long: "Print SRV records for each site, with its own PNs first and two super nodes as the fallback. Give a site's\n" +
			"phones its name as their outbound proxy. The records of the domain itself are those of this PN's site.",
	}, func(ctx context.Context, c p2p.Client, _ []string) ([]string, error) {
		ring, err := c.Ring(ctx)
		var warnings []string
		zone, warnings = ringZone(ring)
		for _, w := range warnings {
			a.warn("warning: " + w)
		}
		return slices.DeleteFunc(slices.Clone(zone), func(line string) bool { return line[0] == ';' }), err
	}, func([]string) error { return a.printLine("%s", strings.Join(zone, "\n")) })
}

// ringZone returns the address and SRV records (RFC 3263) of each PN that is up, with comments.
func ringZone(ring api.Ring) (lines, warnings []string) {
	for i, m := range ring.PNs {
		if !m.Up {
			warnings = append(warnings, "PN "+cmp.Or(m.Name, m.Address)+" is down, so its site has no records; run this again when it is up")
			continue
		}
		others := slices.DeleteFunc(slices.Concat(ring.PNs[i+1:], ring.PNs[:i]), func(o api.PN) bool { return !o.Up })
		beside := slices.DeleteFunc(slices.Clone(others), func(o api.PN) bool { return !sameSite(m, o) })
		// Phones elsewhere may not reach an ordinary node.
		others = slices.DeleteFunc(others, func(o api.PN) bool { return sameSite(m, o) || o.Tier != api.SuperNode })
		site := slices.Concat([]api.PN{m}, beside, others[:min(len(others), maxFallbacks)])
		if len(others) > 0 && !slices.Contains(warnings, fallbackWarning) {
			warnings = append(warnings, fallbackWarning)
		}
		host, kind := pnHost(m, ring.Domain), "A"
		if m.SIP.Addr().Is6() {
			kind = "AAAA"
		}
		comment := "; the phones at PN " + cmp.Or(m.Name, m.Address) + " have the outbound proxy " + strings.TrimSuffix(host, ".")
		if m.Tier == api.OrdinaryNode {
			comment += "; an ordinary node, which phones elsewhere may not reach"
		}
		lines = append(lines, comment, fmt.Sprintf("%s 300 IN %s %v", host, kind, m.SIP.Addr()))
		lines = append(lines, siteRecords(host, ring.Domain, site)...)
		if m.Address == ring.Self {
			lines = append(lines, "; without an outbound proxy: only for a DNS server that no other site's phones ask")
			lines = append(lines, siteRecords(ring.Domain+".", ring.Domain, site)...)
		}
	}
	return lines, warnings
}

func sameSite(a, b api.PN) bool { return a.Site != "" && a.Site == b.Site }

func pnHost(m api.PN, domain string) string {
	return fmt.Sprintf("pn-%s.%s.", strings.NewReplacer(".", "-", ":", "-").Replace(m.SIP.Addr().StringExpanded()), domain)
}

// siteRecords returns the SRV records of a name. The first PN is the site's own.
func siteRecords(name, domain string, pns []api.PN) (lines []string) {
	for i, m := range pns {
		priority := 20
		if i == 0 {
			priority = 10
		} else if sameSite(pns[0], m) {
			priority = 15
		}
		srv := func(service string, port uint16) {
			lines = append(lines, fmt.Sprintf("%s.%s 300 IN SRV %d 10 %d %s", service, name, priority, port, pnHost(m, domain)))
		}
		srv("_sip._udp", m.SIP.Port())
		srv("_sip._tcp", m.SIP.Port())
		if m.TLS && pns[0].TLS { // else a phone that prefers TLS would begin at another site
			srv("_sips._tcp", m.SIP.Port()+1)
		}
	}
	return lines
}
