package cli

import (
	"cmp"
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
	back, err := parseDuration(text)
	if err != nil || back < 0 {
		return errors.New("write how far to look back, such as 24h or 7d, or a date such as 2026-11-30")
	}
	if back > 0 {
		f.at = time.Now().Add(-back)
	}
	return nil
}

// parseDuration also reads whole days, such as 7d.
func parseDuration(text string) (time.Duration, error) {
	if number, ok := strings.CutSuffix(text, "d"); ok {
		if days, err := strconv.ParseInt(number, 10, 16); err == nil {
			text = strconv.FormatInt(24*days, 10) + "h"
		}
	}
	return time.ParseDuration(text)
}

func (a *app) callRecords() *cobra.Command {
	var q api.CallRecordQuery
	var since sinceFlag
	limit, after, asCSV := 100, "", false
	list := &cobra.Command{
		Use: "list", Short: "List call records, newest first", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "List the ended calls of all nodes, newest first: one line for each call, with its legs below. --json and\n" +
			"--csv have one record for each leg, or with --by-call for each call. A call is missed if it came from a\n" +
			"trunk or went to a user, and no person answered it or its last transfer.\n\n" +
			"A terminal shows numbers and who answered; --wide and a pipe have all columns, with the Call-ID. There,\n" +
			"SECONDS is the time from answer to end, STATUS the final response to the INVITE, and ENDED BY the party\n" +
			"that hung up. Each node stores its records as JSON lines in data_dir/cdr, one file a day, for\n" +
			"cdr.keep_days days, and another node has a copy. If records may be missing, standard error and silent in\n" +
			"the JSON give the number of nodes that did not answer.\n\n" +
			"Where calls have them, the list adds TRUNK, CODEC, LOSS, JITTER and an estimated MOS.",
		Example: "  bellwether cdr list --since 24h --user alice\n  bellwether cdr list --missed --trunk acme\n  bellwether cdr list --json --limit 10000\n  bellwether cdr list --csv --since 24h --limit 100000 > calls.csv",
	}
	list.Flags().Var(&since, "since", "only calls that ended since this `TIME`, such as 24h, 7d or 2026-11-30")
	list.Flags().StringVar(&q.User, "user", "", "only calls of this `USER`: an identity, or its name alone")
	list.Flags().StringVar(&q.CallID, "call", "", "only the call with this `CALL-ID`")
	list.Flags().StringVar(&q.Trunk, "trunk", "", "only calls from or to the trunk with this `NAME`")
	list.Flags().BoolVar(&q.Missed, "missed", false, "only missed calls")
	list.Flags().BoolVar(&q.ByCall, "by-call", false, "with --json or --csv: one entry for each call, not for each leg")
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
		read := c.CallRecords
		if q.ByCall || !a.json && !asCSV {
			read = c.EndedCalls
		}
		all := api.CallRecordPage{Records: []api.CallRecord{}, Calls: []api.EndedCall{}, Next: after}
		for {
			q.After, q.Limit = all.Next, min(limit-len(all.Records)-len(all.Calls), api.MaxPage)
			page, err := read(ctx, q)
			if err != nil {
				return err
			}
			all.Records, all.Next, all.Silent = append(all.Records, page.Records...), page.Next, max(all.Silent, page.Silent)
			if all.Calls = append(all.Calls, page.Calls...); all.Next == "" || len(all.Records)+len(all.Calls) >= limit {
				break
			}
		}
		if all.Silent > 0 {
			fmt.Fprintf(a.err, "bellwether: nodes that did not answer, whose records may be missing: %d\n", all.Silent)
		}
		if a.json && q.ByCall {
			return a.print(struct {
				Calls  []api.EndedCall `json:"calls"`
				Next   string          `json:"next,omitempty"`
				Silent int             `json:"silent,omitempty"`
			}{all.Calls, all.Next, all.Silent})
		}
		if a.json {
			return a.print(all)
		}
		if asCSV {
			if all.Next != "" {
				fmt.Fprintf(a.err, "bellwether: there are more calls; raise --limit, or continue with --after %s\n", clean(all.Next))
			}
			return writeCallRecords(a.out, all, q.ByCall)
		}
		return a.printCallRecords(all)
	})
	return group("cdr", "Show the records of ended calls", []string{"record", "billing"}, list)
}

func trunkCell(r api.CallRecord) string { return strings.Trim(r.TrunkIn+" > "+r.TrunkOut, " >") }

func (a *app) printCallRecords(l api.CallRecordPage) error {
	t := a.wideCallRecords(l)
	if a.isBrief() {
		t = a.briefCallRecords(l.Calls)
	}
	if err := t.end(); err != nil {
		return err
	}
	if l.Next != "" {
		fmt.Fprintln(a.out, "There are more; --limit lists them.")
	}
	return nil
}

func (a *app) wideCallRecords(l api.CallRecordPage) *table {
	heads := []string{"START", "FROM", "TO", "SECONDS", "STATUS", "OUTCOME", "ENDED BY", "WORKERS", "CALL-ID"}
	trunks := slices.ContainsFunc(l.Calls, func(c api.EndedCall) bool { return trunkCell(c.CallRecord) != "" })
	if trunks {
		heads = append(heads, "TRUNK")
	}
	codecs := slices.ContainsFunc(l.Calls, func(c api.EndedCall) bool { return c.Codec != "" })
	if codecs {
		heads = append(heads, "CODEC")
	}
	heads = append(heads, audioHeads(l.Calls, api.EndedCall.Audio)...)
	t := newTable(a.out, heads...)
	add := func(start any, r api.CallRecord) {
		if r.Emergency {
			r.Outcome += " (emergency)"
		}
		cells := []any{start, uriCell(r.From), uriCell(r.To), fmt.Sprintf("%.1f", r.Duration), r.Status, r.Outcome, r.EndedBy, strings.Join(r.Workers, " > "), r.CallID}
		if trunks {
			cells = append(cells, trunkCell(r))
		}
		if codecs {
			cells = append(cells, r.Codec)
		}
		cells = append(cells, audioCells(r.Audio())...)
		t.add(cells[:len(heads)]...)
	}
	for _, c := range l.Calls {
		line, legs := c.CallRecord, c.Details()
		line.To, line.Outcome = c.Called(), c.Result()
		add(c.Start, line)
		for _, r := range legs {
			r.From, r.To, r.Outcome, r.CallID = cmp.Or(r.Caller, r.From), r.Target(), r.Result(), ""
			add(fmt.Sprintf("  %s +%.0fs", r.Kind(), max(0, r.Start.Sub(c.Start).Seconds())), r)
		}
	}
	return t
}
