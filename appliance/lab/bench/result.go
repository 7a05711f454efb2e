package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"bellwether/tui/statusline"
)

// tooLate is how late the 99th percentile of all operations may begin. Beyond it
// the figures are those of the load generator.
const tooLate = time.Millisecond

// Result is what was measured. Operations count if they were planned within the
// measured time.
type Result struct {
	Kind      Kind    `json:"kind"`
	Isolation string  `json:"isolation"`
	Nodes     int     `json:"nodes"`
	Users     int     `json:"users"`
	Rate      int     `json:"rate"` // that was asked for
	Seconds   float64 `json:"seconds"`

	Offered  int            `json:"offered"` // operations that began
	Done     int            `json:"done"`    // of these
	Failed   map[string]int `json:"failed"`  // the others, by cause
	Goodput  float64        `json:"done_per_s"`
	Repeated int            `json:"repeated"` // datagrams that the phones sent again

	Latency Latency            `json:"latency_ms"` // of what was done, from the planned time on, without the time that phones ring and talk
	CPU     float64            `json:"cpu_us"`     // for one that is done: user and system time of all processes of all nodes
	Parts   map[string]float64 `json:"cpu_us_by_process"`
	Memory  int64              `json:"memory_bytes"`    // of these processes, at the end
	Ended   int                `json:"processes_ended"` // of these, meanwhile; what they used is not in the CPU

	Generator Generator `json:"generator"`
}

// Latency is in milliseconds.
type Latency struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
	Max  float64 `json:"max"`
}

// Generator is what played the phones, on the same machine.
type Generator struct {
	CPU  float64 `json:"cpu_percent"` // of one core
	Late float64 `json:"late_ms_p99"` // how late operations began
	Void bool    `json:"too_late"`    // so late that the other figures say nothing
}

func ms(h *hdrhistogram.Histogram, quantile float64) float64 {
	return float64(h.ValueAtQuantile(quantile)) / 1000
}

func (o *Options) result(users int, y *tally, before, after usage) Result {
	took := after.at.Sub(before.at).Seconds()
	r := Result{
		Kind: o.Kind, Isolation: o.Isolation, Nodes: o.Nodes, Users: users, Rate: o.Rate, Seconds: o.For.Seconds(),
		Offered: y.offered, Done: y.done, Failed: y.failed, Goodput: float64(y.within) / o.For.Seconds(), Repeated: y.repeated,
		Latency: Latency{ms(y.latency, 50), ms(y.latency, 90), ms(y.latency, 99), ms(y.latency, 99.9), float64(y.latency.Max()) / 1000},
		Parts:   map[string]float64{}, Memory: after.memory,
		Generator: Generator{CPU: 100 * (after.generator - before.generator).Seconds() / took, Late: ms(y.late, 99)},
	}
	r.Generator.Void = r.Generator.Late > tooLate.Seconds()*1000
	used, ended := after.since(before)
	r.Ended = ended
	for name, cpu := range used {
		each := float64(cpu.Microseconds()) / float64(max(1, y.within))
		r.Parts[name] = each
		r.CPU += each
	}
	return r
}

// Print writes the result as a table, or as one JSON object.
func (r Result) Print(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(r)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(name, format string, args ...any) { fmt.Fprintf(t, "%s\t%s\n", name, fmt.Sprintf(format, args...)) }
	row("measured", "%s for %.0f s, isolation: %s, %s, %s", r.Kind, r.Seconds, r.Isolation, count(r.Nodes, "node"), count(r.Users, "user"))
	row("offered", "%.1f/s (%d)", float64(r.Offered)/r.Seconds, r.Offered)
	row("done", "%.1f/s (%d of these)", r.Goodput, r.Done)
	row("failed", "%d", r.Offered-r.Done)
	for _, cause := range slices.SortedFunc(maps.Keys(r.Failed), func(a, b string) int { return r.Failed[b] - r.Failed[a] }) {
		row("", "%d  %s", r.Failed[cause], cause)
	}
	row("repeated", "%s", count(r.Repeated, "datagram"))
	row("latency", "p50 %.1f ms, p90 %.1f ms, p99 %.1f ms, p99.9 %.1f ms, max %.1f ms", r.Latency.P50, r.Latency.P90, r.Latency.P99, r.Latency.P999, r.Latency.Max)
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(r.Parts)) {
		parts = append(parts, fmt.Sprintf("%s %.2f", name, r.Parts[name]/1000))
	}
	row("CPU", "%.2f ms for each that is done (%s)", r.CPU/1000, strings.Join(parts, ", "))
	if r.Ended > 0 {
		row("", "processes that exited during the run, and are left out: %d", r.Ended)
	}
	row("memory", "%.0f MB", float64(r.Memory)/1e6)
	row("generator", "%.0f %% of a core; p99 of its operations began %.2f ms late", r.Generator.CPU, r.Generator.Late)
	if err := t.Flush(); err != nil {
		return err
	}
	if r.Generator.Void {
		_, err := fmt.Fprintf(w, "The load generator was too late, so the results at this rate do not describe the cluster.\n")
		return err
	}
	return nil
}

// show draws how it goes.
func (y *tally) show(line *statusline.Line, began time.Time) {
	begun, done, lost := y.begun.Load(), y.succeeded.Load(), y.lost.Load()
	// An error means that nobody reads: the measurement goes on.
	_ = line.Show(time.Now(),
		statusline.Item{Value: max(0, time.Since(began)).Round(time.Second).String()},
		statusline.Item{Value: fmt.Sprint(done), Label: "done"},
		statusline.Item{Value: fmt.Sprint(lost), Label: "failed", Bad: lost > 0},
		statusline.Item{Value: fmt.Sprint(begun - done - lost), Label: "under way"},
	)
}
