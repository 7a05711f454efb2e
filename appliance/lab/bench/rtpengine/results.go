package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"text/tabwriter"
	"time"
)

// summary has the medians of a server's rounds.
type summary struct {
	Name  string        `json:"name"`
	CPU   float64       `json:"cpu_percent_per_call"`
	Ratio float64       `json:"ratio"` // to the first server
	P50   time.Duration `json:"delay_p50_ns"`
	P99   time.Duration `json:"delay_p99_ns"`
	Rate  float64       `json:"packets_per_second"`
	Lost  int           `json:"lost"` // in all rounds
}

func (c *candidate) summary(first *candidate) summary {
	s := summary{
		Name: c.name, CPU: median(c, func(r result) float64 { return r.cpu }), Ratio: ratio(c, first),
		P50: median(c, func(r result) time.Duration { return r.p50 }), P99: median(c, func(r result) time.Duration { return r.p99 }),
		Rate: median(c, func(r result) float64 { return r.rate }),
	}
	for _, r := range c.results {
		s.Lost += r.lost
	}
	return s
}

// ratio is the median of the ratios of CPU in each round.
func ratio(c, to *candidate) float64 {
	return median(c, func(r result) float64 { return r.cpu / to.results[r.round].cpu })
}

func median[T cmp.Ordered](c *candidate, field func(result) T) T {
	var values []T
	for _, r := range c.results {
		values = append(values, field(r))
	}
	slices.Sort(values)
	return values[len(values)/2]
}

func printTable(calls int, candidates []*candidate) error {
	t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(t, "%d calls\tCPU of a call\trelative to the first\tdelay p50\tdelay p99\tpackets a second\tlost in all rounds\n", calls)
	for _, c := range candidates {
		s := c.summary(candidates[0])
		_, _ = fmt.Fprintf(t, "%s\t%.4f %%\t%.2f\t%v\t%v\t%.0f\t%d\n", s.Name, s.CPU, s.Ratio, s.P50, s.P99, s.Rate, s.Lost)
	}
	return t.Flush()
}

func printJSON(calls int, candidates []*candidate) error {
	var servers []summary
	byName := map[string]*candidate{}
	for _, c := range candidates {
		servers, byName[c.name] = append(servers, c.summary(candidates[0])), c
	}
	out := map[string]any{"calls": calls, "servers": servers}
	for key, pair := range map[string][2]string{"go": {inGo, rtpengine}, "kernel": {inKernel, rtpengine}, "go_to_release": {inGo, release}} {
		if c, to := byName[pair[0]], byName[pair[1]]; c != nil && to != nil {
			out[key] = ratio(c, to)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(out)
}
