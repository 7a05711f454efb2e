package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

func (a *app) status() *cobra.Command {
	var watch bool
	once := a.askWithin(lookIn, func(ctx context.Context, c *api.Client, _ []string) error {
		s, err := c.Status(ctx)
		switch {
		case err != nil:
			return err
		case a.json:
			return a.print(s)
		case view.Standalone(s):
			return cmp.Or(a.printStandaloneStatus(ctx, c, s), a.printFirstSteps(ctx, c, s))
		}
		return cmp.Or(a.printStatus(s), a.printFirstSteps(ctx, c, s))
	})
	c := &cobra.Command{
		Use: "status", Short: "Show the state of the cluster or ring, and its alarms", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Show the state of the cluster and its alarms, as seen by the node that answers. --watch runs until\n" +
			"interrupted, also across a restart of the node: it redraws a terminal at each change, and otherwise\n" +
			"prints one line per change, or one object with --json. bellwether worker list --help explains the\n" +
			"worker columns.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if watch {
				return a.watch(cmd)
			}
			return once(cmd, args)
		},
	}
	c.Flags().BoolVarP(&watch, "watch", "w", false, "keep showing changes until interrupted")
	return c
}

// leader says who leads, and whether that counts.
func leader(s api.Status) string {
	who, quorum := "no leader", "quorum held"
	if s.Leader != "" {
		who = clean(s.Leader)
	}
	if !s.Quorum {
		quorum = "NO QUORUM"
	}
	return fmt.Sprintf("%s, term %d, %s", who, s.Term, quorum)
}

// refused says what the answering node did not let in, the most frequent
// reason first.
func refused(s api.Status) string {
	var total uint64
	var why []string
	for _, reason := range slices.SortedFunc(maps.Keys(s.Refused), func(a, b string) int {
		return cmp.Or(cmp.Compare(s.Refused[b], s.Refused[a]), cmp.Compare(a, b))
	}) {
		if n := s.Refused[reason]; n > 0 {
			total += n
			why = append(why, fmt.Sprintf("%s %d", reason, n))
		}
	}
	text := fmt.Sprintf("%d of %d messages since %s started", total, s.Received, s.Node)
	if total > 0 {
		text += ": " + strings.Join(why, ", ")
	}
	if s.Bans > 0 {
		text += fmt.Sprintf("; %d source%s banned, see bellwether ban list", s.Bans, ending(s.Bans))
	}
	return text
}

func (a *app) printStatus(s api.Status) error {
	w := a.folded()
	head(w, s)
	printCallbacks(w, s.Callbacks)
	if o := s.Offload; o != nil {
		fmt.Fprintf(w, "RTP offload  %s\n", clean(strings.TrimSuffix(o.Summary()+": "+o.Cause, ": ")))
	}
	if in := s.Incident; in != nil {
		fmt.Fprintf(w, "Incidents    %d in 24 h; %s %s\n", s.Incidents, stamp(in.Start), clean(in.Summary()))
	}
	fmt.Fprintln(w)
	if err := a.printMembers(w, s); err != nil {
		return err
	}
	if len(s.Alarms) > 0 {
		fmt.Fprintln(w)
	}
	printAlarms(w, s.Alarms)
	return nil
}

// printMembers prints the nodes and workers of a cluster, or the PNs of a ring.
func (a *app) printMembers(w io.Writer, s api.Status) error {
	if s.Ring != nil {
		return a.printPNs(w, s)
	}
	if err := a.printNodes(w, s); err != nil {
		return err
	}
	fmt.Fprintln(w)
	return a.printWorkers(w, s.Workers)
}

// head says how the cluster is as a whole.
func head(w io.Writer, s api.Status) {
	if s.Ring != nil {
		ringHead(w, s)
		return
	}
	if view.Standalone(s) {
		standaloneHead(w, s)
		return
	}
	cluster := "not formed yet"
	switch {
	case s.Cluster != "" && s.Name != "":
		cluster = fmt.Sprintf("%s (%s)", clean(s.Name), clean(s.Cluster))
	case s.Cluster != "":
		cluster = clean(s.Cluster)
	}
	fmt.Fprintf(w, "Cluster      %s, domain %s\n", cluster, clean(s.Domain))
	fmt.Fprintf(w, "Leader       %s\n", leader(s))
	if up, all := s.Voters(); s.DesiredVoters > 0 && (all != len(s.Nodes) || all != s.DesiredVoters) {
		fmt.Fprintf(w, "Voters       %d of %d up, %d needed, %d desired; %d non-voter%s\n", up, all, all/2+1, s.DesiredVoters, len(s.Nodes)-all, ending(len(s.Nodes)-all))
	}
	fmt.Fprintf(w, "Answered by  %s, version %s\n", clean(s.Node), clean(s.Version))
	fmt.Fprintf(w, "Users        %d registered, %d subscriber%s\n", s.Users, s.Subscribers, ending(s.Subscribers))
	if s.Cluster == "" {
		fmt.Fprintln(w, "             stored data is shown once there is a leader")
	}
	if s.Spread != nil {
		fmt.Fprintf(w, "             %s\n", clean(s.Spread.String()))
	}
	printBacklog(w, s.Backlog)
	for _, d := range s.Doubts {
		if s.Quorum && !d.Open {
			_, _ = fmt.Fprintf(w, "Unanswered   %s\n", clean(d.Text))
		}
	}
	fmt.Fprintf(w, "Calls        %d\n", s.Calls)
	fmt.Fprintf(w, "Traffic      %.1f calls/s, %.1f registrations/s, %.1f failures/s\n", s.Rates.Calls, s.Rates.Registrations, s.Rates.Failures)
	fmt.Fprintf(w, "Refused      %s\n", clean(refused(s)))
}

func printBacklog(w io.Writer, b *api.Backlog) {
	if b != nil {
		fmt.Fprintf(w, "Backlog      %s\n", b)
	}
}

func printAlarms(w io.Writer, list []api.Alarm) {
	for _, r := range api.RootCauses(list) {
		fmt.Fprintln(w, causeText(r))
	}
}

// causeText is one line for a cause, and one for the codes of all its consequences.
func causeText(r api.RootCause) string {
	text := alarmText(r.Alarm)
	if r.Code == "" {
		text = fmt.Sprintf("%s: %s (since %s); %s", strings.ToUpper(r.Level()), clean(r.Text), stamp(r.Since), clean(cmp.Or(r.WhatToDo, "see 'bellwether alarm list'")))
	}
	separator := "\n  consequences: "
	for _, al := range r.Consequences {
		text, separator = text+separator+clean(al.Code), ", "
	}
	return text
}

func alarmText(al api.Alarm) string {
	known := ""
	if al.Known != "" {
		known = ", acknowledged by " + clean(al.Known)
	}
	node := ""
	if al.Node != "" {
		node = "node " + clean(al.Node) + ", "
	}
	return fmt.Sprintf("%s: %s (%ssince %s%s); %s", strings.ToUpper(clean(al.Level())), clean(al.Text), node, stamp(al.Since), known, clean(al.WhatToDo))
}

func sortedAlarms(all map[string]api.Alarm) []api.Alarm {
	return slices.SortedFunc(maps.Values(all), func(a, b api.Alarm) int { return cmp.Compare(a.Key, b.Key) })
}
