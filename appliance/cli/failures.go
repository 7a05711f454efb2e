package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) failures() *cobra.Command {
	q := api.FailureQuery{Limit: 100}
	c := &cobra.Command{
		Use: "failures", Short: "List failed requests with their causes, newest first", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "List the requests that the failure counter counts: those of phones that a P-CSCF answered with 408 or 5xx.\n" +
			"With --refused, list the other errors instead, such as 403, 404, 480 and 486, and emergency calls (380).\n" +
			"Requests that a front refuses itself, such as malformed ones, are not listed.\n\n" +
			"Each worker process keeps its last 4096 responses of either kind in memory, until it restarts.\n" +
			"'bellwether call trace CALL-ID' shows the messages.",
		Example:    "  bellwether call failures\n  bellwether call failures --refused --match alice\n  bellwether call failures --json",
		SuggestFor: []string{"failed", "errors", "refused"},
	}
	f := c.Flags()
	f.BoolVar(&q.Refused, "refused", false, "list ordinary refusals (380, 4xx and 6xx), which are not counted as failures")
	f.StringVar(&q.Match, "match", "", "only requests with this `TEXT` in From, To, Call-ID, method or status")
	f.StringVar(&q.After, "after", "", "continue a list at the `NEXT` of its JSON")
	f.IntVar(&q.Limit, "limit", q.Limit, "at most this `NUMBER` of requests")
	c.RunE = a.askWithin(changeIn, func(ctx context.Context, client *api.Client, _ []string) error {
		if q.Limit < 1 || q.Limit > api.MaxPage {
			return usagef("--limit is %d; write a number from 1 to %d", q.Limit, api.MaxPage)
		}
		page, err := client.Failures(ctx, q)
		if err != nil {
			return err
		}
		if page.Silent > 0 {
			_, _ = fmt.Fprintf(a.err, "bellwether: nodes that did not answer, whose failures are missing: %d\n", page.Silent)
		}
		if a.json {
			return a.print(page)
		}
		if len(page.Failures) == 0 && !q.Refused {
			_, err := fmt.Fprintln(a.out, "No failed requests (408 or 5xx). For 403, 404, 480 and others, add --refused.")
			return err
		}
		return a.printFailures(page)
	})
	return c
}

func (a *app) printFailures(page api.FailurePage) error {
	t := a.table(a.out, "TIME", "METHOD", "FROM", "TO", "STATUS", "CAUSE", "CALL-ID").spared("METHOD", "TIME").keyed("CALL-ID")
	for _, f := range page.Failures {
		t.add(f.At, f.Method, uriCell(f.From), uriCell(f.To), f.Status, f.Cause, f.CallID)
	}
	if err := t.end(); err != nil {
		return err
	}
	if page.Next != "" {
		_, _ = fmt.Fprintf(a.out, "There are more; continue with --after %s\n", clean(page.Next))
	}
	return nil
}
