package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	screens "bellwether/tui/cluster"
)

// show makes the function of a command that gets something and prints it.
func show[T any](a *app, get func(context.Context, *api.Client, []string) (T, error), print func(T) error) func(*cobra.Command, []string) error {
	return a.askWithin(lookIn, func(ctx context.Context, c *api.Client, args []string) error {
		v, err := get(ctx, c, args)
		if err != nil {
			return err
		}
		if a.json {
			return a.print(v)
		}
		return print(v)
	})
}

// list makes the function of a command that gets a list page by page and prints it.
func list[T any](a *app, page func(ctx context.Context, c *api.Client, after string) (part []T, next string, err error), print func([]T) error) func(*cobra.Command, []string) error {
	return a.askWithin(moveIn, func(ctx context.Context, c *api.Client, _ []string) error {
		v, err := all(ctx, a.lookTimeout(), func(ctx context.Context, after string) ([]T, string, error) { return page(ctx, c, after) })
		if err != nil {
			return err
		}
		if a.json {
			return a.print(v)
		}
		return print(v)
	})
}

// sorted gives a list the flag that chooses its order.
func sorted(c *cobra.Command, to *api.Sort, columns []string) {
	c.Flags().StringVar((*string)(to), "sort", "", "sort by this `COLUMN`: "+strings.Join(columns, ", ")+"; -COLUMN: reverse order")
	_ = c.RegisterFlagCompletionFunc("sort", cobra.FixedCompletions(columns, cobra.ShellCompDirectiveNoFileComp)) // the flag is there
}

func (a *app) nodeList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the nodes", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		RunE: a.askWithin(lookIn, func(ctx context.Context, c *api.Client, _ []string) error {
			s, err := c.Status(ctx) // a node's state depends on its workers
			if err != nil {
				return err
			}
			if a.json {
				return a.print(s.Nodes)
			}
			return a.printNodes(a.out, s)
		}),
	}
}

func (a *app) printNodes(w io.Writer, s api.Status) error {
	t := a.table(w, "NODE", "CLUSTER ADDRESS", "SERVICE ADDRESS", "ROLE", "STATE", "VERSION").spared("VERSION", "CLUSTER ADDRESS")
	for _, n := range s.Nodes {
		service := n.Service
		if n.Service6 != "" {
			service += " " + n.Service6
		}
		if n.Holder != "" {
			service += " (at " + n.Holder + ")"
		}
		t.add(n.Name, n.Address, service, screens.Role(n), s.NodeState(n), n.Versions())
	}
	return t.end()
}

func (a *app) workerList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the workers", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "List the workers. The columns:\n\n" +
			"  STATE    of the worker's group: active, failed over, or no service\n" +
			"  ACTIVE   the worker that is assigned to serve the group now\n" +
			"  USERS    users assigned to the group\n" +
			"  CALLS    calls in progress; - for kinds that keep none\n" +
			"  LOAD     requests in flight plus CPU cores in use, as min-load sees it\n" +
			"  STANDBY  the worker that takes over: in sync, syncing, out of sync, or down\n" +
			"  LAG      records not yet replicated to the standby\n" +
			"  MODE     set by an operator: drained, paused, or alone (serves without quorum)",
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.Worker, error) { return c.Workers(ctx) },
			func(l []api.Worker) error { return a.printWorkers(a.out, l) }),
	}
}

func (a *app) workerShow() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a worker", Args: exactly("the ID of a worker"),
		Annotations: runs(onNode | bySSH),
		Example:     "  bellwether worker show p1",
		RunE: show(a, func(ctx context.Context, c *api.Client, args []string) (api.Worker, error) {
			return c.Worker(ctx, args[0])
		},
			func(w api.Worker) error {
				err := a.printWorkers(a.out, []api.Worker{w})
				if len(w.Services) > 0 {
					fmt.Fprintln(a.out, "Services: "+clean(strings.Join(w.Services, ", ")))
				}
				return err
			}),
		ValidArgsFunction: a.completed(workerIDs),
	}
}

func (a *app) printWorkers(w io.Writer, list []api.Worker) error {
	t := a.table(w, "WORKER", "KIND", "NODE", "GROUP", "STATE", "ACTIVE", "USERS", "CALLS", "LOAD", "STANDBY", "LAG", "MODE").spared("GROUP", "LOAD", "KIND")
	for _, x := range list {
		calls := "" // this kind keeps none
		if x.Calls != nil {
			calls = strconv.Itoa(*x.Calls)
		}
		t.add(x.ID, x.Kind, x.Node, x.Group, x.State(), x.Serving, x.Users, calls, fmt.Sprintf("%.2f", x.Load), standby(x), x.Lag, mode(x))
	}
	return t.end()
}

// standby says who backs a worker's group up, and how well.
func standby(w api.Worker) string {
	if w.Standby == "" {
		return ""
	}
	return w.Standby + " " + string(w.StandbyState())
}

// mode is what an operator said about a worker.
func mode(w api.Worker) string {
	if w.Alone {
		return strings.TrimSpace(w.Mode + " alone")
	}
	return w.Mode
}

func (a *app) calls() *cobra.Command {
	var q api.CallQuery
	limit := 0
	list := &cobra.Command{
		Use: "list", Short: "List the calls in progress", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "List the calls in progress, oldest first unless --sort is given. If nodes do not answer, their calls may be\n" +
			"missing; the number of such nodes is printed on standard error, and is the JSON field silent.\n\n" +
			"A terminal shows numbers and who has answered; --wide and a pipe have whole URIs, the workers and the Call-ID.",
		Example: "  bellwether call list --match alice --wide\n  bellwether call list --newest --limit 20\n  bellwether call list --sort state",
	}
	list.Flags().StringVar(&q.Match, "match", "", "only calls with this `TEXT` in the Call-ID or an identity")
	list.Flags().StringVar(&q.State, "state", "", "only calls in this `STATE`: trying, ringing or confirmed")
	list.Flags().StringVar(&q.Worker, "worker", "", "only calls through this `WORKER`, or in a ring this PN")
	sorted(list, &q.Sort, api.CallColumns)
	list.Flags().BoolFunc("newest", "the newest first, as with --sort -started", func(string) error { q.Sort = "-started"; return nil })
	list.Flags().StringVar(&q.After, "after", "", "continue a truncated list from the `NEXT` value of its JSON")
	list.Flags().IntVar(&limit, "limit", 0, "at most this `NUMBER` of calls; 0: all")
	list.RunE = a.askWithin(moveIn, func(ctx context.Context, c *api.Client, _ []string) error {
		if limit < 0 {
			return usagef("--limit is %d; write how many calls to list, or 0 for all", limit)
		}
		out := api.CallList{Calls: []api.Call{}}
		for {
			q.Limit = api.MaxPage
			if limit > 0 {
				q.Limit = min(limit-len(out.Calls), api.MaxPage)
			}
			page, err := c.Calls(ctx, q)
			if err != nil {
				return err
			}
			out.Calls, out.Total = append(out.Calls, page.Calls...), max(out.Total, page.Total)
			out.Next, out.Silent = page.Next, max(out.Silent, page.Silent)
			if q.After = page.Next; page.Next == "" || limit > 0 && len(out.Calls) >= limit {
				break
			}
		}
		if out.Silent > 0 {
			fmt.Fprintf(a.err, "bellwether: nodes that did not answer, whose calls may be missing: %d\n", out.Silent)
		}
		if a.json {
			return a.print(out)
		}
		return a.printCalls(out)
	})
	calls := plural(group("call", "List, trace and end calls", []string{"dialog"}), "calls", list)
	calls.AddCommand(a.trace(), a.failures(), a.callHangUp())
	return calls
}

func (a *app) printCalls(list api.CallList) error {
	t := a.wideCalls(list)
	if a.isBrief() {
		t = a.briefCalls(list.Calls)
	}
	if err := t.end(); err != nil {
		return err
	}
	if list.Next != "" {
		fmt.Fprintf(a.out, "Showing %d of %d; --limit lists more.\n", len(list.Calls), max(list.Total, len(list.Calls)+1))
	}
	return nil
}

func (a *app) wideCalls(list api.CallList) *table {
	heads := []string{"CALL-ID", "FROM", "TO", "STATE", "STARTED", "WORKERS"}
	heads = append(heads, audioHeads(list.Calls, func(c api.Call) api.Audio { return c.Audio })...)
	t := newTable(a.out, heads...)
	for _, c := range list.Calls {
		var way []string
		for _, w := range []string{c.POrig, c.SOrig, c.I, c.STerm, c.PTerm} {
			if w != "" {
				way = append(way, w)
			}
		}
		cells := []any{c.CallID, uriCell(c.From), uriCell(c.To), c.State, c.Started, strings.Join(way, " > ")}
		t.add(append(cells, audioCells(c.Audio)...)[:len(heads)]...)
	}
	return t
}

func (a *app) reload() *cobra.Command {
	return &cobra.Command{
		Use: "reload", Short: "Reload the node's configuration", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long:        "Reload the node's configuration. The log level, the SIP timers and most webcall keys are applied\nat once; changes that need a restart are listed.",
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, _ []string) error {
			r, err := c.Reload(ctx)
			if err != nil {
				return err
			}
			return a.printReload(r)
		}),
	}
}

func (a *app) printReload(r api.Reload) error {
	if a.json {
		return a.print(r)
	}
	if len(r.Applied)+len(r.Pending) == 0 {
		fmt.Fprintln(a.out, "nothing changed")
		return nil
	}
	t := a.table(a.out, "KEY", "WAS", "IS", "EFFECT")
	for _, c := range r.Applied {
		t.add(c.Key, c.Old, c.New, "now")
	}
	for _, c := range r.Pending {
		t.add(c.Key, c.Old, c.New, "after a restart")
	}
	return t.end()
}

// stamp is a time for people, with its zone.
func stamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format("2006-01-02 15:04:05 MST")
}
