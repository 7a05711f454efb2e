package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/simulate"
)

func (a *app) simulateChord() *cobra.Command {
	s := simulate.StandardChord
	c := &cobra.Command{
		Use:         "chord",
		Short:       "Run Chord rings in virtual time, and check their invariants",
		Annotations: runs(onNode | onPN),
		Long: "Run the Chord protocol for rings of up to thousands of nodes in this process, in virtual time. It counts\n" +
			"the hops of lookups, kills nodes, and checks the ring's invariants after every change. Nothing is started,\n" +
			"and equal seeds give equal results. It takes about half a minute.",
		Example: "  bellwether simulate chord\n  bellwether simulate chord --nodes 200 --seed 7 --json",
		Args:    exactly(),
		RunE: func(*cobra.Command, []string) error {
			r, err := simulate.Chord(s)
			switch {
			case errors.Is(err, simulate.ErrChordSetup):
				return usagef("%v; check --nodes, --large-nodes, --steps and --lookups", err)
			case err != nil:
				return err
			case a.json:
				return a.print(r)
			}
			return a.printChord(r)
		},
	}
	f := c.Flags()
	f.IntVar(&s.Nodes, "nodes", s.Nodes, "`NUMBER` of nodes of the rings")
	f.IntVar(&s.LargeNodes, "large-nodes", s.LargeNodes, "`NUMBER` of nodes of one more ring whose hops are counted")
	f.IntVar(&s.Steps, "steps", s.Steps, "`NUMBER` of random steps with joins and deaths, for each r")
	f.IntVar(&s.Lookups, "lookups", s.Lookups, "`NUMBER` of lookups in each ring")
	f.Uint64Var(&s.Seed, "seed", s.Seed, "`NUMBER` that seeds the random draws")
	return c
}

func (a *app) printChord(r simulate.ChordResult) error {
	t := a.table(a.out, "NODES", "r", "WHAT", "RESULT")
	decimal := func(f float64) string { return fmt.Sprintf("%.2f", f) }
	t.add(r.Nodes, 20, "hops to the owner, where lists may answer", decimal(r.HopsMean))
	t.add(r.Nodes, 1, "hops before the owner", decimal(r.IntermediateHops))
	t.add(r.LargeNodes, 1, "hops before the owner", decimal(r.IntermediateHopsLarge))
	t.add(r.Nodes, 8, "a fifth die at once: lookups that are right", decimal(r.LookupsRightPercent)+" %")
	t.add(r.Nodes, 8, "a fifth die at once: rounds until ideal", r.RoundsToIdeal)
	t.add(fmt.Sprint("9 to ", r.Nodes), 8, "growth: violations of invariants", r.GrowthViolations)
	t.add("up to 16", "2 to 4", fmt.Sprintf("%d random steps: violations", r.Steps), r.ChurnViolations)
	t.add("1 to 5", 8, "users of the fullest peer over the mean", decimal(r.UsersMaxOverMean))
	t.add(5, 8, "any two die at once: registrations lost", r.RegistrationsLost)
	if err := t.end(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(a.out, "\nr is the length of a successor list. The invariants were checked %d times.\n", r.InvariantChecks)
	if r.FirstViolation != "" && err == nil {
		_, err = fmt.Fprintln(a.out, "The first violation:", r.FirstViolation)
	}
	return err
}
