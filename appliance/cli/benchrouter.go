package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/bench/router"
)

// benchSeeds is how often the published design is simulated.
const benchSeeds = 200

func (a *app) benchRouter() *cobra.Command {
	var paper bool
	c := &cobra.Command{
		Use:         "router",
		Short:       "Measure the event router; it needs no node",
		Annotations: runs(onNode | onPN),
		Long: "Measure the event router, which runs the events of each call in order: the cost of an event, and\n" +
			"whether order holds while executors are added and removed. It takes a few seconds and needs no node.\n\n" +
			"With --paper, simulate the published design that it replaces (executor = hash mod n, doubled when\n" +
			"a queue is 40 % full, caller-runs on overflow) and compare with the published figures. The\n" +
			"simulation uses virtual time, so the figures are the same on every machine.",
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if paper {
				return a.printPaper(router.Simulate(benchSeeds))
			}
			return a.measureRouter(cmd)
		},
	}
	c.Flags().BoolVar(&paper, "paper", false, "simulate the published design instead")
	return c
}

func (a *app) measureRouter(cmd *cobra.Command) error {
	var r struct {
		router.Order
		router.Cost
	}
	var err error
	if r.Order, err = router.MeasureOrder(cmd.Context()); err != nil {
		return err
	}
	r.Cost = router.MeasureCost(9, 200_000)
	if a.json {
		err = a.print(r)
	} else {
		t := a.table(a.out, "WHAT", "GOAL", "MEASURED")
		t.add(fmt.Sprintf("events out of order, of %d in %d activities", r.Events, r.Activities), 0, r.Violations)
		t.add("events that overlapped another of their activity", 0, r.Overlaps)
		t.add("executors: idle, at most, idle again", "50, 400, 50", fmt.Sprintf("%d, %d, %d", r.Floor, r.Peak, r.After))
		t.add("time of an event", "400 ns", fmt.Sprintf("%.0f ns", r.Nanoseconds))
		t.add("allocations of an event", 0, fmt.Sprintf("%.2f", r.Allocations))
		err = t.end()
	}
	if err == nil && r.Violations+r.Overlaps > 0 {
		err = errors.New("the event router reordered events; report this as a bug")
	}
	return err
}

func (a *app) printPaper(p router.Paper) error {
	if a.json {
		return a.print(p)
	}
	figure := func(format string, s router.Spread) string {
		if s.Low == s.High {
			return fmt.Sprintf(format, s.Mean)
		}
		return fmt.Sprintf(format+" ("+format+" to "+format+")", s.Mean, s.Low, s.High)
	}
	t := a.table(a.out, "400 REQUESTS AT ONCE TO 50 EXECUTORS", "PUBLISHED", "SIMULATED")
	t.add("completed when a full queue rejects", "382", figure("%.0f", p.Aborted))
	t.add("completed with growth and caller-runs", "400", figure("%.0f", p.CallerRuns))
	t.add("completion time, ratio with growth to without", "0.71", figure("%.2f", p.Ratio))
	t.add("executors after growth", "400", figure("%.0f", p.Executors))
	t.add("steps of growth", "3", figure("%.0f", p.Steps))
	t.add("out of order, with 100 activities", "-", figure("%.0f", p.Violations))
	if err := t.end(); err != nil {
		return err
	}
	fmt.Fprintf(a.out, "\nMeans of %d seeds, with 95 %% intervals.\n", p.Seeds)
	return nil
}
