package cli

import (
	"context"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) clusterSRV() *cobra.Command {
	return &cobra.Command{
		Use: "srv", Short: "Print the DNS records by which phones find the nodes", SuggestFor: []string{"dns", "zone"},
		Annotations: runs(onNode | bySSH),
		Long: "Print the NAPTR, SRV, A and AAAA records of the SIP domain (RFC 3263), as lines of a zone file.\n" +
			"They change when a node is added or removed, and not at a failover.",
		Example: "  bellwether cluster srv\n  bellwether cluster srv --json",
		Args:    exactly(),
		RunE: a.askWithin(lookIn, func(ctx context.Context, c *api.Client, _ []string) error {
			status, err := c.Status(ctx)
			if err != nil {
				return err
			}
			records, err := status.DNSRecords()
			if err != nil {
				return err
			}
			if a.json {
				return a.print(records)
			}
			for _, r := range records {
				if err := a.printLine("%s", clean(r.String())); err != nil {
					return err
				}
			}
			return nil
		}),
	}
}
