package cli

import (
	"context"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/controller/provisioning/sheet"
)

func (a *app) subscriberExport() *cobra.Command {
	var details bool
	c := &cobra.Command{
		Use:         "export",
		Short:       "Print all subscribers as CSV, without their secrets",
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Print all subscribers as CSV with the columns impi, impus and realm, or with --json one object\n" +
			"a line (JSON lines; bellwether subscriber list --json is one array). A cell that a spreadsheet would\n" +
			"take for a formula gets an apostrophe before it, which the import removes.\n\n" +
			"Secrets and PINs never leave the cluster. Importing the file here keeps them; for another cluster,\n" +
			"add a password or HA1 column, or k and opc.",
		Args: exactly(),
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, _ []string) error {
			return provisioning.Export(ctx, c, a.out, provisioning.ExportOptions{JSON: a.json, Details: details})
		}),
	}
	c.Flags().BoolVar(&details, "details", false, "also name, mailbox, e-mail, caller id, class, forwardings and pickup group")
	return c
}

// writeCallRecords writes the records or the calls of a page as CSV, with the names of their JSON fields.
func writeCallRecords(out io.Writer, page api.CallRecordPage, byCall bool) error {
	w := sheet.NewWriter(out)
	heads := []string{"id", "call_id", "from", "to", "caller", "callee", "half", "start", "answer", "end",
		"duration", "status", "outcome", "ended_by", "reason", "workers", "epoch", "codec", "loss_percent", "jitter_ms", "mos", "no_sound_from", "trunk_in", "trunk_out", "emergency",
		"dialled", "trunk_in_from", "trunk_in_to", "trunk_out_from", "trunk_out_to", "answered_by", "transfer", "member"}
	records := page.Records
	if byCall {
		heads = append(heads, "missed", "in_progress", "legs", "taken_by")
		for _, c := range page.Calls {
			records = append(records, c.CallRecord)
		}
	}
	heads = append(heads, "icid", "parent", "leg_reason", "callee_icid", "after_ringing") // last, so that no column moves
	if err := w.Write(heads...); err != nil {
		return err
	}
	for n, r := range records {
		row := []string{r.ID, r.CallID, r.From, r.To, r.Caller, r.Callee, r.Half, csvTime(r.Start), csvTime(r.Answer), csvTime(r.End),
			strconv.FormatFloat(r.Duration, 'f', 3, 64), strconv.Itoa(r.Status), r.Outcome, r.EndedBy, r.Reason,
			strings.Join(r.Workers, " "), strconv.FormatUint(r.Epoch, 10), r.Codec}
		known := []bool{r.Audio().Measured(), r.Audio().Measured(), r.MOS != 0}
		for i, figure := range []float64{r.LossPercent, r.JitterMS, r.MOS} {
			text := ""
			if known[i] { // a call without audio statistics has empty cells, not zeros
				text = strconv.FormatFloat(figure, 'f', 2, 64)
			}
			row = append(row, text)
		}
		row = append(row, r.NoSoundFrom, r.TrunkIn, r.TrunkOut, strconv.FormatBool(r.Emergency))
		row = append(row, r.Dialled, r.TrunkInFrom, r.TrunkInTo, r.TrunkOutFrom, r.TrunkOutTo, r.AnsweredBy, strconv.FormatBool(r.Transfer), strconv.FormatBool(r.Member))
		if byCall {
			c := page.Calls[n]
			row = append(row, strconv.FormatBool(c.Missed), strconv.FormatBool(c.InProgress), strconv.Itoa(len(c.Legs)), c.TakenBy)
		}
		row = append(row, r.ICID, r.Parent, r.LegReason, r.CalleeICID, strconv.FormatBool(r.AfterRinging))
		for i, text := range row {
			row[i] = clean(text) // phones wrote it, and it may reach a terminal
		}
		if err := w.Write(row...); err != nil {
			return err
		}
	}
	return w.Flush()
}

// csvTime is RFC 3339 in UTC with milliseconds, or "" for the zero time.
func csvTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z07:00")
}
