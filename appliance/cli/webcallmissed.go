package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
	"bellwether/tui/webcalls"
)

func (a *app) webcallMissed() *cobra.Command {
	c := a.missedList()
	c.Use, c.Short, c.Args = "missed", "List missed calls and visitors' messages, and mark them as done", noSuchCommand
	c.SuggestFor = []string{"message", "messages", "inbox", "callback"}
	c.AddCommand(a.missedList(), a.missedShow(), a.missedDone())
	return c
}

func (a *app) missedList() *cobra.Command {
	var q api.MissedCallQuery
	limit, asCSV := 100, false
	c := &cobra.Command{
		Use: "list", Short: "List the open missed calls and messages, newest first", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "List the web calls that no agent answered and the messages that visitors left, newest first.\n" +
			"A call and its message are one row. They are kept for cdr.keep_days days, done or not.",
		Example:           "  bellwether webcall missed list --group sales\n  bellwether webcall missed list --all --csv --limit 100000 > missed.csv",
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	c.Flags().BoolVar(&q.All, "all", false, "also those that are done")
	c.Flags().StringVar(&q.Group, "group", "", "only those of the agent group with this `NAME`")
	c.Flags().StringVar(&q.After, "after", "", "continue a list at the `NEXT` of its JSON")
	c.Flags().IntVar(&limit, "limit", limit, "at most this `NUMBER` of rows")
	c.Flags().BoolVar(&asCSV, "csv", false, "print CSV with the fields of the JSON, safe to open in a spreadsheet")
	c.RunE = a.askWithin(moveIn, func(ctx context.Context, c *api.Client, _ []string) error {
		switch {
		case asCSV && a.json:
			return usagef("--csv and --json exclude each other; give one of them")
		case limit < 1 || limit > maxRecords:
			return usagef("--limit is %d; write a number from 1 to %d", limit, maxRecords)
		}
		all, err := readMissed(ctx, c, q, limit)
		if err != nil {
			return err
		}
		if all.Silent > 0 {
			_, _ = fmt.Fprintf(a.err, "bellwether: nodes that did not answer, whose missed calls may be missing: %d\n", all.Silent)
		}
		if a.json {
			return a.print(all)
		}
		if !asCSV {
			return a.printMissed(all, q.All)
		}
		if all.Next != "" {
			_, _ = fmt.Fprintf(a.err, "bellwether: there are more; raise --limit, or continue with --after %s\n", clean(all.Next))
		}
		return writeMissed(a.out, all.Calls)
	})
	return c
}

// readMissed joins pages. A group without any row must exist, so that a typo shows.
func readMissed(ctx context.Context, c *api.Client, q api.MissedCallQuery, limit int) (all api.MissedCallPage, err error) {
	all.Calls = []api.MissedCall{}
	for more := true; more; more = all.Next != "" && len(all.Calls) < limit {
		q.Limit = min(limit-len(all.Calls), api.MaxPage)
		page, err := c.MissedCalls(ctx, q)
		if err != nil {
			return all, err
		}
		page.Calls, page.Silent = append(all.Calls, page.Calls...), max(all.Silent, page.Silent)
		all, q.After = page, page.Next
	}
	if q.Group != "" && len(all.Calls) == 0 {
		_, err = c.AgentGroup(ctx, q.Group)
	}
	return all, err
}

func (a *app) printMissed(page api.MissedCallPage, all bool) error {
	heads, none := []string{"ID", "TIME", "GROUP", "FROM", "NUMBER", "CAUSE", "SUBJECT", "MESSAGE"}, "No missed call is open."
	if all {
		heads, none = append(heads, "DONE BY"), "There are no missed calls."
	}
	if len(page.Calls) == 0 {
		_, err := fmt.Fprintln(a.out, none)
		return err
	}
	t := a.table(a.out, heads...).spared("SUBJECT", "GROUP", "CAUSE").keyed("ID")
	short := func(text string, room int) string { return cut(clean(strings.Join(strings.Fields(text), " ")), room) }
	for _, m := range page.Calls {
		if !m.Done {
			m.MarkedBy = ""
		}
		cells := []any{m.ShortID(), m.Time, m.Group, short(m.Name, 24), short(m.Number, 24), m.Cause, short(m.Subject, 24), short(m.Text, 40), m.MarkedBy}
		t.add(cells[:len(heads)]...)
	}
	if err := t.end(); err != nil || page.Next == "" {
		return err
	}
	_, err := fmt.Fprintln(a.out, "There are more; --limit lists them.")
	return err
}

// writeMissed writes CSV with the names of the JSON fields. Only line feeds stay unescaped.
func writeMissed(out io.Writer, calls []api.MissedCall) error {
	w := sheet.NewWriter(out)
	if err := w.Write("id", "time", "group", "agent", "name", "number", "text", "subject", "page", "fields", "message_at",
		"call_id", "chat", "cause", "reason", "waited", "done", "marked_by", "marked_at"); err != nil {
		return err
	}
	for _, m := range calls {
		var fields []string
		for _, f := range m.Fields {
			fields = append(fields, clean(f.Name+": "+f.Value))
		}
		row := []string{m.ID, csvTime(m.Time), m.Group, m.Agent, m.Name, m.Number, m.Text, m.Subject, m.Page, strings.Join(fields, "\n"), csvTime(m.MessageAt),
			m.CallID, strconv.FormatBool(m.Chat), m.Cause, m.Reason, strconv.FormatFloat(m.Waited, 'f', -1, 64), strconv.FormatBool(m.Done), m.MarkedBy, csvTime(m.MarkedAt)}
		for i, text := range row {
			lines := strings.Split(text, "\n")
			for n := range lines {
				lines[n] = clean(lines[n])
			}
			row[i] = strings.Join(lines, "\n")
		}
		if err := w.Write(row...); err != nil {
			return err
		}
	}
	return w.Flush()
}

func (a *app) missedShow() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a missed call with its whole message", Args: exactly("ID"),
		Annotations:       runs(onNode | bySSH),
		Example:           "  bellwether webcall missed show 5f0c2a91",
		ValidArgsFunction: a.completed(webcalls.MissedIDs),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			m, err := c.MissedCall(ctx, args[0])
			if err != nil {
				return err
			}
			if a.json {
				return a.print(m)
			}
			for _, p := range webcalls.DescribeMissed(m, stamp) {
				a.printItem(p.Label, p.Value.Text)
			}
			return nil
		}),
	}
}

func (a *app) missedDone() *cobra.Command {
	var undo bool
	c := &cobra.Command{
		Use: "done ID...", Short: "Mark missed calls as done, or as open again",
		Annotations: runs(onNode | bySSH),
		Long:        "Mark missed calls as done, which takes them off the list. Who did it, and when, is kept with the\ncall and in the audit log.",
		Example:     "  bellwether webcall missed done 5f0c2a91 a27be610\n  bellwether webcall missed done 5f0c2a91 --undo",
		SuggestFor:  []string{"undo", "undone", "reopen", "close", "remove", "delete", "ack"},
		Args: func(c *cobra.Command, args []string) error {
			return exactly("ID")(c, args[:min(len(args), 1)])
		},
		ValidArgsFunction: a.completed(webcalls.MissedIDs),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, ids []string) error {
			calls, err := c.MarkMissedCalls(ctx, api.MissedCallMark{IDs: ids, Undo: undo})
			if err != nil {
				return err
			}
			if a.json {
				return a.print(calls)
			}
			for _, m := range calls {
				_, failed := fmt.Fprintln(a.out, clean(m.ShortID()+" is "+webcalls.MissedState(m, stamp)))
				err = cmp.Or(err, failed)
			}
			return err
		}),
	}
	c.Flags().BoolVar(&undo, "undo", false, "mark them as open again")
	return c
}

// missedNotes returns the lines of webcall status about missed calls.
func missedNotes(s api.WebCallStatus) (text string) {
	if s.MissedOpen != nil && *s.MissedOpen > 0 {
		text = fmt.Sprintf("Open missed calls and messages: %d; see 'bellwether webcall missed'.\n", *s.MissedOpen)
	}
	for _, p := range s.Proxies {
		if p.NoMessages != "" {
			text += clean("Proxy "+p.Worker+" takes no messages: "+p.NoMessages) + ".\n"
		}
	}
	return text
}
