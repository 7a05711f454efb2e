package cli

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

func (a *app) subscriberImport() *cobra.Command {
	var keep provisioning.Algorithms
	c := &cobra.Command{
		Use:   "import FILE.csv",
		Short: "Import subscribers from a file",
		Long: "Import subscribers from a CSV file (- for standard input). Its first line names the columns:\n\n" +
			"  impi        alice@example.org\n" +
			"  impus       public identities, a space between them; | begins another\n" +
			"              registration set, ! bars one; where there is none: sip:IMPI\n" +
			"  password    or one of ha1_md5 and ha1_sha256, or both: hex digits\n" +
			"  k, opc      of a USIM, instead of a password or beside it: 32 hex digits\n" +
			"              each; op in place of opc\n" +
			"  amf         of the USIM: 4 hex digits; may be left out: " + provisioning.DefaultAMF + "\n" +
			"  realm       may be left out: the realm of the IMPI\n\n" +
			"If any line is wrong, nothing is imported. If the cluster fails meanwhile, a part may be: import the\n" +
			"same file again. Subscribers that exist are replaced.",
		Args: exactly("a FILE.csv"),
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error {
			all, err := a.readImport(args[0], keep)
			if err != nil {
				return err
			}
			res, err := c.ImportSubscribers(ctx, all)
			var e *api.Error
			switch {
			case errors.As(err, &e) && e.Code == api.Code(api.Stopped):
				return api.Errorf(e.Code, "%s: %s", args[0], e.Message).Advise(e.WhatToDo)
			case errors.As(err, &e) && e.Code != api.Unreachable:
				return api.Errorf(e.Code, "%s: nothing was imported: %s", args[0], e.Message).Advise(e.WhatToDo)
			case err != nil:
				return err
			case a.json:
				return a.print(res)
			}
			s := "s"
			if res.Added == 1 {
				s = ""
			}
			fmt.Fprintf(a.out, "%d subscriber%s added, %d replaced\n", res.Added, s, res.Replaced)
			return nil
		}),
	}
	c.Flags().Var(&keep, "algorithm", whichAlgorithms)
	return c
}

// readImport reads a CSV file of subscribers, or standard input for "-".
func (a *app) readImport(path string, keep provisioning.Algorithms) ([]api.NewSubscriber, error) {
	if path == "-" {
		return provisioning.Read("standard input", a.in, keep)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("import subscribers: %w", err)
	}
	defer f.Close()
	return provisioning.Read(path, f, keep)
}

func (a *app) subscriberExport() *cobra.Command {
	return &cobra.Command{
		Use:   "export",
		Short: "Print all subscribers as CSV, without their secrets",
		Long: "Print all subscribers as CSV with the columns impi, impus and realm, or with --json one object\n" +
			"a line (JSON lines; bellwether subscriber list --json is one array). Secrets never leave the\n" +
			"cluster: add a password or HA1 column, or k and opc, before you import the file.",
		Args: exactly(),
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, _ []string) error {
			if a.json {
				enc := json.NewEncoder(a.out)
				return c.ExportSubscribers(ctx, func(s api.Subscriber) error { return enc.Encode(s) })
			}
			w := csv.NewWriter(a.out)
			w.Write([]string{"impi", "impus", "realm"})
			if err := c.ExportSubscribers(ctx, func(s api.Subscriber) error {
				return w.Write([]string{s.IMPI, provisioning.Notation(s.Identities), s.Realm})
			}); err != nil {
				return err
			}
			w.Flush()
			return w.Error()
		}),
	}
}
