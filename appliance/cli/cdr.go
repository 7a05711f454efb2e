package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

// maxRecords is the most that one command lists.
const maxRecords = 100_000

// sinceFlag is a moment, given as a time to look back or as a date in the local zone.
type sinceFlag struct {
	text string
	at   time.Time // zero: no bound
}

func (f *sinceFlag) String() string { return f.text }

func (f *sinceFlag) Type() string { return "time" }

func (f *sinceFlag) Set(text string) error {
	*f = sinceFlag{text: text}
	for _, layout := range []string{time.DateOnly, time.DateTime, "2006-01-02 15:04", time.RFC3339} {
		if at, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			f.at = at
			return nil
		}
	}
	if number, ok := strings.CutSuffix(text, "d"); ok {
		if days, err := strconv.ParseInt(number, 10, 16); err == nil {
			text = strconv.FormatInt(24*days, 10) + "h"
		}
	}
	back, err := time.ParseDuration(text)
	if err != nil || back < 0 {
		return errors.New("write how far to look back, such as 24h or 7d, or a date such as 2026-11-30")
	}
	if back > 0 {
		f.at = time.Now().Add(-back)
	}
	return nil
}

func (a *app) callRecords() *cobra.Command {
	var q api.CallRecordQuery
	var since sinceFlag
	limit, after, asCSV := 100, "", false
	list := &cobra.Command{
		Use: "list", Short: "List call records, newest first", Args: exactly(),
		Long: "List the call records of all nodes, newest first. Each call appears once, also after a failover.\n" +
			"SECONDS is the time from answer to end, STATUS the final response to the INVITE, and ENDED BY the party\n" +
			"that hung up. Each node stores its records as JSON lines in data_dir/cdr, one file a day, for\n" +
			"cdr.keep_days days, and another node has a copy. If records may be missing, standard error and silent in\n" +
			"the JSON give the number of nodes that did not answer.\n\n" +
			"Where calls have them, the list adds TRUNK, CODEC, LOSS, JITTER and an estimated MOS.",
		Example: "  bellwether cdr list --since 24h --user alice\n  bellwether cdr list --json --limit 10000\n  bellwether cdr list --csv --since 24h --limit 100000 > calls.csv",
	}
	list.Flags().Var(&since, "since", "only calls that ended since this `TIME`, such as 24h, 7d or 2026-11-30")
	list.Flags().StringVar(&q.User, "user", "", "only calls of this `USER`: an identity, or its name alone")
	list.Flags().StringVar(&q.CallID, "call", "", "only the call with this `CALL-ID`")
	list.Flags().StringVar(&after, "after", "", "continue a list at the `NEXT` of its JSON")
	list.Flags().IntVar(&limit, "limit", limit, "at most this `NUMBER` of calls")
	list.Flags().BoolVar(&asCSV, "csv", false, "print CSV with the fields of the JSON, safe to open in a spreadsheet")
	list.RunE = a.askWithin(moveIn, func(ctx context.Context, c *api.Client, _ []string) error {
		switch {
		case asCSV && a.json:
			return usagef("--csv and --json exclude each other; give one of them")
		case limit < 1 || limit > maxRecords:
			return usagef("--limit is %d; write a number from 1 to %d", limit, maxRecords)
		}
		q.Since = since.at
		all := api.CallRecordPage{Records: []api.CallRecord{}, Next: after}
		for {
			q.After, q.Limit = all.Next, min(limit-len(all.Records), api.MaxPage)
			page, err := c.CallRecords(ctx, q)
			if err != nil {
				return err
			}
			all.Records, all.Next, all.Silent = append(all.Records, page.Records...), page.Next, max(all.Silent, page.Silent)
			if all.Next == "" || len(all.Records) >= limit {
				break
			}
		}
		if all.Silent > 0 {
			fmt.Fprintf(a.err, "bellwether: nodes that did not answer, whose records may be missing: %d\n", all.Silent)
		}
		if a.json {
			return a.print(all)
		}
		if asCSV {
			if all.Next != "" {
				fmt.Fprintf(a.err, "bellwether: there are more calls; raise --limit, or continue with --after %s\n", clean(all.Next))
			}
			return writeCallRecords(a.out, all.Records)
		}
		return a.printCallRecords(all)
	})
	return group("cdr", "Show the records of ended calls", []string{"record", "billing"}, list)
}

func trunkCell(r api.CallRecord) string { return strings.Trim(r.TrunkIn+" > "+r.TrunkOut, " >") }

func (a *app) printCallRecords(l api.CallRecordPage) error {
	heads := []string{"START", "FROM", "TO", "SECONDS", "STATUS", "OUTCOME", "ENDED BY", "WORKERS", "CALL-ID"}
	spare := []string{"WORKERS", "CALL-ID", "STATUS", "ENDED BY"}
	trunks := slices.ContainsFunc(l.Records, func(r api.CallRecord) bool { return trunkCell(r) != "" })
	if trunks {
		heads = append(heads, "TRUNK")
	}
	codecs := slices.ContainsFunc(l.Records, func(r api.CallRecord) bool { return r.Codec != "" })
	if codecs {
		heads = append(heads, "CODEC")
	}
	heads, spare = append(heads, audioHeads(l.Records, api.CallRecord.Audio)...), append(spare, "CODEC", "JITTER", "LOSS")
	t := a.table(a.out, heads...).spared(spare...)
	for _, r := range l.Records {
		if r.Emergency {
			r.Outcome += " (emergency)"
		}
		if r.Caller == "" && r.Half == "orig" && r.Callee != "" { // a web call, which the PBX may have passed on
			r.To = r.Callee
		}
		cells := []any{r.Start, uriCell(r.From), uriCell(r.To), fmt.Sprintf("%.1f", r.Duration), r.Status, r.Outcome, r.EndedBy, strings.Join(r.Workers, " > "), r.CallID}
		if trunks {
			cells = append(cells, trunkCell(r))
		}
		if codecs {
			cells = append(cells, r.Codec)
		}
		cells = append(cells, audioCells(r.Audio())...)
		t.add(cells[:len(heads)]...)
	}
	if err := t.end(); err != nil {
		return err
	}
	if l.Next != "" {
		fmt.Fprintln(a.out, "There are more; --limit lists them.")
	}
	return nil
}
