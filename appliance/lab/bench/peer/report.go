package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"text/tabwriter"
	"time"
)

func median[T cmp.Ordered](results []result, field func(result) T) T {
	var values []T
	for _, r := range results {
		values = append(values, field(r))
	}
	slices.Sort(values)
	return values[len(values)/2]
}

// summary has the medians of a run's rounds, and the failures of all rounds.
func (r *run) summary() result {
	sum := result{
		cpu:     median(r.results, func(r result) time.Duration { return r.cpu }),
		cleanUp: median(r.results, func(r result) time.Duration { return r.cleanUp }),
		idle:    median(r.results, func(r result) float64 { return r.idle }),
	}
	for _, round := range r.results {
		sum.failed += round.failed
	}
	return sum
}

func (r row) ratio() float64 { return float64(r.ours.summary().cpu) / float64(r.theirs.summary().cpu) }

// printTable writes the rows. A cell with two values has Bellwether's first.
func printTable(w io.Writer, rows []row) error {
	text := "row\tload\tratio\tCPU, µs\tof it clean-up\tidle, % of a core\tfailed\n"
	for _, r := range rows {
		ours, theirs := r.ours.summary(), r.theirs.summary()
		after := "-\t-" // a quick run measures neither
		if ours.idle > 0 {
			after = fmt.Sprintf("%d; %d\t%.1f; %.1f", ours.cleanUp.Microseconds(), theirs.cleanUp.Microseconds(), 100*ours.idle, 100*theirs.idle)
		}
		text += fmt.Sprintf("%s\t%v\t%.2f\t%d; %d\t%s\t%d; %d\n", r.name, r.ours.load, r.ratio(),
			ours.cpu.Microseconds(), theirs.cpu.Microseconds(), after, ours.failed, theirs.failed)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if _, err := io.WriteString(t, text); err != nil {
		return err
	}
	return t.Flush()
}

// printJSON writes one object with the ratio of each row.
func printJSON(w io.Writer, rows []row) error {
	ratios := map[string]float64{}
	for _, r := range rows {
		ratios[r.name] = math.Round(1000*r.ratio()) / 1000
	}
	return json.NewEncoder(w).Encode(ratios)
}
