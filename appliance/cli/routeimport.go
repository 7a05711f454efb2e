package cli

import (
	"bytes"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking/routefile"

	"bellwether/tui/trunks"
)

func (a *app) routeImport() *cobra.Command {
	var replace, dryRun bool
	var trunk string
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Add routes from a CSV or .xlsx file", Args: exactly("a FILE, or - for standard input"),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Add many routes. One row names the columns: prefix, and any flags of route add. A prefix needs no +;\n" +
			"write 'ext 8' for extensions. Nothing is stored if a row is wrong. See docs/guides/import.md.",
		Example:           "  bellwether route import prices.csv --trunk acme --replace",
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error {
			data, err := a.readInput(args[0], api.MaxRouteBytes)
			if err != nil {
				return err
			}
			progress := importProgress[api.RouteProgress](a)
			file, err := routefile.Read(bytes.NewReader(data), trunk, progress)
			if err != nil {
				return withFileName(args[0], err)
			}
			file.Replace, file.DryRun = replace, dryRun
			result, err := c.ImportRoutes(ctx, file.RouteImport, progress)
			if err != nil {
				return withFileName(args[0], err)
			}
			if result.Warnings = append(result.Warnings, file.Warnings...); a.json {
				return a.print(result)
			}
			return a.printWithWarnings(result.Warnings, append(routeChanges(result.Changes), result.Text)...)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&trunk, "trunk", "", "`NAME` of the trunk for rows without a target")
	f.BoolVar(&replace, "replace", false, "remove the other public prefixes of the file's trunks; emergency calls stay")
	f.BoolVarP(&dryRun, "dry-run", "n", false, "list the changes, but store nothing")
	a.completeFlag(cmd, "trunk", trunks.Names)
	return cmd
}

// routeChanges lists the first changes of each kind.
func routeChanges(all []api.RouteDiff) (lines []string) {
	for _, d := range all {
		shown := d.Routes[:min(len(d.Routes), maxChangesShown)]
		for _, r := range shown {
			text := fmt.Sprintf("%s %s, priority %d", d.Action, r, *r.Priority)
			if r.Line > 0 {
				text = fmt.Sprintf("line %d: %s", r.Line, text)
			}
			lines = append(lines, text)
		}
		if more := d.Total - len(shown); more > 0 {
			lines = append(lines, fmt.Sprintf("and %d more to %s", more, d.Action))
		}
	}
	return lines
}
