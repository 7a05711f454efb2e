package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

var importHelp = `Add and update subscribers from a file (- for standard input): CSV as a spreadsheet or a database saves
it, an .xlsx workbook, or the JSON of Open5GS. One line names the columns; other columns are not used:

  impi        alice@example.org; or username, with or without a column
              domain; or imsi. Without a domain: the cluster's
  impus       public identities, a space between them; | begins another
              registration set, ! bars one; default: sip:IMPI
  msisdn      a number with its country code, added as a tel URI
  password    or its hashes: ha1_md5, ha1_sha256; Kamailio's ha1, ha1b
  k, opc      of a USIM, instead of a password or beside it: 32 hex digits
              each; ki in place of k, op in place of opc
  amf         of the USIM: 4 hex digits; default: ` + provisioning.DefaultAMF + `
  realm       default: the domain of the IMPI
  enabled     or disabled, active, status: a disabled user is not added,
              and one who exists loses access
  name        or first name and last name
  mailbox     yes or no; with it: pin, email, email_only
  number      a public number that rings the user
  class       caller_id, emergency_caller_id, networks, max_calls,
              max_minutes: as in bellwether caller set
  forward     forward_busy, forward_no_answer, forward_unreachable,
              also_ring, pickup_group, ring, dnd, call_waiting, withhold:
              as in bellwether user services

The exports of FreePBX, FusionPBX and 3CX are read as they are. A name, a PIN or a forwarding that does not
fit is left out with a warning. A restriction that has no setting here costs its user the outside calls, the
mail or the account, and is named.

An existing user gets the file's restrictions and identities, and a secret or name that is new. All else from
mailbox on stays, unless --overwrite names it. The result says what was kept.

What the file leaves out, as a column or an empty cell, stays as it is stored. If a subscriber is wrong, nothing
is imported. If the cluster fails meanwhile, a part may be: import the same file again.

` + fmt.Sprintf("A file has at most %d subscribers, %d identities and %d MiB. See docs/guides/import.md.",
	api.MaxImport, api.MaxImportIdentities, api.MaxImportBytes>>20)

func (a *app) subscriberImport() *cobra.Command {
	var keep provisioning.Algorithms
	var dryRun bool
	var site, overwrite string
	c := &cobra.Command{
		Use:         "import FILE",
		Short:       "Import subscribers from a file",
		Annotations: runs(onNode | onPN),
		Long:        importHelp,
		Example:     "  bellwether subscriber import office.xlsx --dry-run\n  bellwether subscriber import sims.csv\n  bellwether subscriber import office.xlsx --overwrite class,networks",
		Args:        exactly("a FILE"),
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error {
			settings, err := api.ParseOverwrite(overwrite)
			if err != nil {
				return &usageError{err.Error()}
			}
			file, err := a.readImport(ctx, c, args[0], keep)
			if err != nil {
				return err
			}
			for i := range file.Updates {
				file.Updates[i].Details.Site = site
				file.Updates[i].Overwrite = settings
			}
			res, err := c.MergeSubscribers(ctx, file.Updates, dryRun, importProgress[api.MergeProgress](a))
			e, _ := errors.AsType[*api.Error](err)
			switch {
			case e != nil && e.Code == api.Code(api.Stopped):
				return api.Errorf(e.Code, "%s: %s", args[0], e.Message).Advise(e.WhatToDo)
			case e != nil && e.Code != api.Unreachable:
				a.importWarnings(args[0], file.Warnings) // an unused column may be the cause
				return api.Errorf(e.Code, "%s: nothing was imported: %s", args[0], e.Message).Advise(e.WhatToDo)
			case err != nil:
				return err
			}
			if res.Warnings = file.Warnings.With(res.Warnings); a.json {
				return a.print(res)
			}
			a.importWarnings(args[0], res.Warnings)
			_, err = io.WriteString(a.out, importSummary(res))
			return err
		}),
	}
	c.Flags().Var(&keep, "algorithm", whichAlgorithms)
	c.Flags().StringVar(&site, "site", "", "in a ring, the `SITE` of all these users (for new ones by default this PN's)")
	offerWords(c, "site")
	c.Flags().StringVar(&overwrite, "overwrite", "", "the `SETTINGS` of existing users that the file replaces, such as class,forward; or all")
	offerWords(c, "overwrite", append(api.ImportSettings(), api.OverwriteAll)...)
	c.Flags().BoolVarP(&dryRun, "dry-run", "n", false, "check the file and show what would change, but store nothing")
	return c
}

// readImport reads a file of subscribers, or standard input for "-".
func (a *app) readImport(ctx context.Context, c *api.Client, path string, keep provisioning.Algorithms) (provisioning.File, error) {
	name, in := "standard input", a.in
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return provisioning.File{}, fmt.Errorf("import subscribers: %w", err)
		}
		defer func() { _ = f.Close() }() // it was only read
		name, in = path, f
	}
	st, err := c.Status(ctx)
	if err != nil {
		return provisioning.File{}, err
	}
	return provisioning.Read(name, in, st.Domain, keep)
}

// progressFrom is the number of subscribers or routes from which an import shows its progress.
const progressFrom = 5000

// importStep is the progress of either import.
type importStep interface {
	api.MergeProgress | api.RouteProgress
	fmt.Stringer
}

// importProgress returns a function that prints a line for each tenth of a phase, and
// for each step of a phase without a total.
func importProgress[P importStep](a *app) func(P) {
	var last api.MergeProgress
	return func(step P) {
		p := api.MergeProgress(step)
		if !a.json && max(p.Done, p.Total) >= progressFrom && (p.Phase != last.Phase || p.Total == 0 || 10*p.Done/p.Total > 10*last.Done/p.Total) {
			_, _ = fmt.Fprintln(a.err, clean(step.String())) // the import goes on without a terminal
		}
		last = p
	}
}

func (a *app) importWarnings(path string, all api.ImportWarnings) {
	if a.json {
		return
	}
	for _, w := range all {
		_, _ = fmt.Fprintln(a.err, clean(fmt.Sprintf("%s:%d: warning: %s", path, w.Line, w))) // as with progress
	}
}

// maxChangesShown is how many subscribers a dry run prints; its JSON lists more.
const maxChangesShown = 50

func importSummary(res api.MergeResult) string {
	var lines []string
	shown := res.Changes[:min(len(res.Changes), maxChangesShown)]
	for _, c := range shown {
		verb := "update"
		if c.Added {
			verb = "add"
		}
		lines = append(lines, clean(fmt.Sprintf("line %d: %s %s: %s", c.Line, verb, c.IMPI, c.What)))
	}
	if more := res.Added + res.Updated() - len(shown); res.DryRun && more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	lines = append(lines, res.Summary())
	if len(res.Kept) > 0 {
		lines = append(lines, "Existing users keep these settings; to store the file's, name them in --overwrite:")
	}
	for _, k := range res.Kept {
		lines = append(lines, "  "+clean(k.String()))
	}
	if res.DryRun {
		lines = append(lines, "This was a dry run: nothing was stored.")
	}
	return strings.Join(lines, "\n") + "\n"
}
