package drill

import (
	"encoding/json"
	"fmt"
	"io"
)

// Print writes a report for people, or as JSON.
func Print(w io.Writer, r Report, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(r)
	}
	_, err := fmt.Fprintf(w, "%d switches: outage %d ms (median), %d ms at most\nlost: %d registrations, %d confirmed calls, %d ringing calls\n%s",
		r.Faults, r.OutageMSP50, r.OutageMSMax, r.RegistrationsLost, r.ConfirmedLost, r.RingingLost, r.Transports.Table())
	if len(r.Transports) > 0 {
		fmt.Fprintln(w, "a drill ends no connection; the loss of a node costs these phones more")
	}
	for _, s := range r.LeftOut {
		fmt.Fprintln(w, "not rehearsed:", s)
	}
	for _, s := range r.Failures {
		fmt.Fprintln(w, "lost:", s)
	}
	if r.File != "" {
		fmt.Fprintln(w, "report:", r.File)
	}
	return err
}
