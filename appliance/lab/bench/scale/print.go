package scale

import (
	"encoding/json"
	"fmt"
	"io"
	"text/tabwriter"
)

// Print writes a report for people, or as JSON.
func Print(w io.Writer, r Report, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(r)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	line := func(what, format string, args ...any) {
		fmt.Fprintf(t, "%s\t"+format+"\n", append([]any{what}, args...)...)
	}
	line("users", "%d", r.Users)
	line("memory a user", "%d bytes; resident %d", r.Alone.Heap, r.Alone.RSS)
	line("", "HSS and assignment %d, store %d, P-CSCF %d, S-CSCF %d", r.Parts.State, r.Parts.Store, r.Parts.P, r.Parts.S)
	line("with as many of a partner", "%d bytes; resident %d", r.Partner.Heap, r.Partner.RSS)
	line("disk a user", "%d bytes of journal, %d of the cluster state", r.Journal, r.Snapshot)
	line("snapshot of the cluster state", "%.1f s", r.SnapshotTime)
	line("restart until a user is found", "%.1f s", r.Restart)
	line("a new partner has everything", "%.1f s", r.Resync)
	line("look a user up", "%.1f µs; 99%% within %.1f µs", r.LookupMedian, r.LookupP99)
	line("registrations", "%.0f a second, %.0f µs of CPU each, phones included", r.Registrations, r.CPU)
	return t.Flush()
}
