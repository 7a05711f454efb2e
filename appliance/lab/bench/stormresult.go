package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"bellwether/tui/statusline"
)

// StormResult is what was measured of a Storm. Times count from its start.
type StormResult struct {
	Nodes    int     `json:"nodes"`
	Cores    float64 `json:"cores,omitempty"` // of each node
	Phones   int     `json:"phones"`
	Rebooted bool    `json:"rebooted"`
	Lamps    int     `json:"lamps"` // of all phones

	Registered      int     `json:"registered"`
	RegisteredAfter float64 `json:"registered_after_s"` // the last of them
	Subscribed      int     `json:"subscribed"`
	SubscribedAfter float64 `json:"subscribed_after_s"`

	Emergency Delays         `json:"emergency_calls"` // from the first INVITE to the 200, without the ringing
	Calls     Delays         `json:"calls"`           // likewise
	Byes      Delays         `json:"byes"`            // of both
	Failed    map[string]int `json:"failed"`          // attempts of every kind, by cause

	LapsedLeases uint64 `json:"lapsed_leases"`
	Failovers    uint64 `json:"failovers"`    // of groups
	Elections    uint64 `json:"elections"`    // Raft terms
	Memory       int64  `json:"memory_bytes"` // of all nodes, at the end

	Killed string `json:"killed,omitempty"` // the node
	Lost   int    `json:"lost"`             // with Killed: registered phones that a MESSAGE did not reach afterwards
}

// Delays are those of one kind of request.
type Delays struct {
	Number  int     `json:"number"`
	Failed  int     `json:"failed"`
	Slowest float64 `json:"slowest_s"` // of the others
}

func (d *Delays) took(t time.Duration) { d.Slowest = max(d.Slowest, t.Seconds()) }

func (d Delays) text() string {
	return fmt.Sprintf("%d, %d failed; the slowest took %.2f s", d.Number, d.Failed, d.Slowest)
}

// Print writes the result as a table, or as one JSON object.
func (r StormResult) Print(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(r)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(name, format string, args ...any) { _, _ = fmt.Fprintf(t, name+"\t"+format+"\n", args...) } // Flush fails too
	phones, nodes := count(r.Phones, "new phone"), count(r.Nodes, "node")
	if r.Rebooted {
		phones = count(r.Phones, "rebooted phone")
	}
	if r.Cores > 0 {
		nodes += fmt.Sprintf(" with %g of a core each", r.Cores)
	}
	row("measured", "%s, %s", phones, nodes)
	row("registered", "%d of %d, the last after %.1f s", r.Registered, r.Phones, r.RegisteredAfter)
	if r.Lamps > 0 {
		row("busy lamps", "%d of %d, the last after %.1f s", r.Subscribed, r.Lamps, r.SubscribedAfter)
	}
	row("emergency calls", "%s", r.Emergency.text())
	row("calls", "%s", r.Calls.text())
	row("BYEs", "%s", r.Byes.text())
	failed := 0
	for _, n := range r.Failed {
		failed += n
	}
	row("failed attempts", "%d", failed)
	for _, cause := range slices.SortedFunc(maps.Keys(r.Failed), func(a, b string) int { return cmp.Or(r.Failed[b]-r.Failed[a], cmp.Compare(a, b)) }) {
		row("", "%d  %s", r.Failed[cause], cause)
	}
	row("cluster", "lapsed leases %d, failovers of groups %d, elections %d", r.LapsedLeases, r.Failovers, r.Elections)
	if r.Killed != "" {
		row("killed", "node %s; registered phones that cannot be reached: %d", r.Killed, r.Lost)
	}
	row("memory", "%.0f MB", float64(r.Memory)/1e6)
	return t.Flush()
}

// show draws how it goes. An error means that nobody reads: the measurement goes on.
func (l *stormLoad) show(line *statusline.Line) {
	_ = line.Show(time.Now(),
		statusline.Item{Value: time.Since(l.began).Round(time.Second).String()},
		statusline.Item{Value: fmt.Sprint(l.left.Load()), Label: "to go"},
	)
}
