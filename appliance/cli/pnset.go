package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
	"bellwether/tui/ring"
)

func (a *app) pnSet(dir *string) *cobra.Command {
	c := &cobra.Command{
		Use: "set [PN]", Short: "Set a PN's name, its site, and the site's numbers", Args: between(0, pnArg), SuggestFor: []string{"rename", "name", "site", "edit"},
		Annotations: runs(onPN),
		Long:        "Change a PN, by default this one; it may be down. A value that is not given stays, and \"\" removes one. Without\nflags, show them.",
		Example:     "  bellwether pn set 10.4.0.1 --name munich --area-code 089",
	}
	f := c.Flags()
	f.String("name", "", "the `NAME` by which commands know the PN")
	f.String("site", "", "the `SITE` of the PN and its users, which several PNs may share (default: its name)")
	f.String("area-code", "", "the area `CODE` of the local numbers that the site's phones dial, in place of dial.area_code")
	f.String("emergency-caller-id", "", "the `NUMBER` that the site's emergency calls show, in place of its trunk's")
	given := func(flag string) *string {
		if !f.Changed(flag) {
			return nil
		}
		return new(f.Lookup(flag).Value.String())
	}
	return askPN(a, dir, c, func(ctx context.Context, client p2p.Client, args []string) (api.PN, error) {
		s := api.PNSettings{Name: given("name"), Site: given("site"), AreaCode: given("area-code"), EmergencyCallerID: given("emergency-caller-id")}
		p, err := findPN(ctx, client, append(args, "")[0])
		if err != nil || s == (api.PNSettings{}) {
			return p, err
		}
		if err := client.SetPN(ctx, p.Address, s); err != nil {
			return p, err
		}
		return findPN(ctx, client, p.Address)
	}, func(p api.PN) error {
		shown := func(value string) string { return clean(cmp.Or(value, "not set")) }
		return a.printLine("PN                   %s\nName                 %s\nSite                 %s\nArea code            %s\nEmergency caller id  %s",
			p.Address, shown(p.Name), shown(p.Site), shown(p.AreaCode), shown(p.EmergencyCallerID))
	})
}

func findPN(ctx context.Context, c p2p.Client, pn string) (api.PN, error) {
	r, err := c.Ring(ctx)
	if err != nil {
		return api.PN{}, err
	}
	return ring.Find(r, pn)
}
