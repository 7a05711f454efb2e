package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	screens "bellwether/tui/cluster"
)

// planIn is how long the node may take to make a plan, or to carry it out.
const planIn = 3 * time.Minute

// consent says how a plan is agreed to.
type consent struct {
	yes, dry bool
	noWait   bool   // for a removal to complete
	question string // in place of "Do it?"

	off     []string // nodes that the command line confirms to be off
	discard []string // nodes whose changes it gives up
}

func (f *consent) flags(c *cobra.Command) {
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "run the plan without asking")
	c.Flags().BoolVarP(&f.dry, "dry-run", "n", false, "only show the plan")
}

const planHelp = "\n\nThe plan is shown first, and runs after a confirmation at the terminal or with --yes. It is refused if\n" +
	"the state that it depends on has changed since. The outage is the time in which a group had no active\n" +
	"worker; messages that arrive then are queued or retransmitted, and answered afterwards."

// plans makes a command of a change that is shown before it is made. fill
// completes its request, if there is more than its kind and target.
func (a *app) plans(kind string, c *cobra.Command, force string, fill func(r *api.PlanRequest)) *cobra.Command {
	var f consent
	var r api.PlanRequest
	c.Long += planHelp
	c.RunE = func(cmd *cobra.Command, args []string) error {
		r.Kind = kind
		f.noWait, _ = cmd.Flags().GetBool("no-wait") // false for a command without the flag
		if len(args) > 0 {
			r.Target = args[0]
		}
		if fill != nil {
			fill(&r)
		}
		if err := a.shows(f); err != nil {
			return err
		}
		client, err := a.client(cmd)
		if err != nil {
			return err
		}
		defer client.Close()
		return a.carryOut(cmd.Context(), client, r, f)
	}
	f.flags(c)
	if force != "" {
		c.Flags().BoolVar(&r.Force, "force", false, force)
	}
	return c
}

// carryOut shows a plan, asks, and has it carried out. Only the node's time is
// limited, not that of who thinks about the plan.
func (a *app) carryOut(ctx context.Context, c *api.Client, r api.PlanRequest, f consent) error {
	made, cancel := context.WithTimeout(ctx, planIn)
	defer cancel()
	p, err := c.Plan(made, r)
	if err != nil {
		return late(err, planIn)
	}
	if p.Removal == nil || f.dry || f.noWait {
		return a.confirmAndRun(ctx, c, r, p, f)
	}
	self, err := c.Version(made)
	if err == nil {
		err = a.confirmAndRun(ctx, c, r, p, f)
	}
	if err != nil {
		return err
	}
	return a.followRemoval(ctx, c, p, self.Node)
}

func (a *app) confirmAndRun(ctx context.Context, c *api.Client, r api.PlanRequest, p api.Plan, f consent) error {
	idle := len(p.Steps) == 0
	switch {
	case a.json && f.dry:
		return a.print(p)
	case a.json && idle:
		return a.print(api.PlanResult{Plan: p, Result: api.Done, Steps: []api.StepResult{}})
	case !a.json:
		a.printPlan(p)
	}
	if f.dry || idle {
		return nil
	}
	if r.Kind == api.ClusterTakeover {
		f.question = "Is " + clean(p.Request.Target) + " switched off, and shall this node take over?"
	}
	off, err := a.agreeTo(ctx, p.Recovery, f)
	if err != nil {
		return err
	}
	done, cancel := context.WithTimeout(ctx, planIn)
	defer cancel()
	shown := map[int]api.Outcome{} // steps that are over
	res, err := c.RunPlan(done, api.PlanRun{Request: r, Basis: p.Basis, Off: off}, func(s api.PlanProgress) {
		if a.json || s.State == api.Requested || s.State == api.Draining || s.State == api.Switching {
			return
		}
		shown[s.Step] = s.State
		a.printStep(s.Step, api.StepResult{Result: s.State, OutageMS: s.OutageMS, Error: s.Error})
		_ = a.out.Flush() // its end says so if it fails
	})
	if err != nil {
		return outOfSight(err)
	}
	if a.json {
		err = a.print(res)
	} else {
		a.printResult(res, shown)
	}
	if err == nil && res.Result != api.Done {
		return notDone(r, res)
	}
	return err
}

const whereToLook = "see 'bellwether audit' and 'bellwether worker list'"

// notDone says what became of a plan that was not done, and what to do then.
// Its code is the outcome.
func notDone(r api.PlanRequest, res api.PlanResult) error {
	do := map[api.Outcome]string{
		api.RolledBack: "nothing has changed; check the plan with --dry-run, then try again",
		api.Stopped:    "completed steps remain, and the same command runs the rest",
		api.Unknown:    whereToLook,
	}[res.Result]
	code := api.Code(strings.ReplaceAll(string(res.Result), " ", "_"))
	return api.Errorf(code, "%s: %s: %s", strings.TrimSpace(r.Kind+" "+r.Target), res.Result, res.Error).Advise(do)
}

// outOfSight says so where a node went away, or the operator did, before it
// said what became of a plan.
func outOfSight(err error) error {
	var of *api.Error
	switch {
	case errors.Is(err, context.Canceled):
		return api.Errorf(interrupted, "interrupted, but the plan keeps running in the cluster").Advise(whereToLook)
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &of) && of.Code == api.Unreachable:
		return api.Errorf(api.Code(api.Unknown), "the connection to the node was lost before the result arrived").Advise(whereToLook)
	}
	return err
}

// shows refuses to ask about a plan that is not shown: JSON has its result only.
func (a *app) shows(f consent) error {
	if a.json && !f.yes && !f.dry {
		return usagef("--json cannot ask for confirmation; check with --dry-run, then give --yes")
	}
	return nil
}

// agree lets the plan that was printed be seen, and wants a yes to it, at the
// terminal if none was given.
func (a *app) agree(ctx context.Context, f consent) error {
	if err := a.out.Flush(); err != nil {
		return fmt.Errorf("write the plan: %w", err)
	}
	if f.yes {
		return nil
	}
	tty, ok := a.terminal()
	if !ok {
		return usagef("there is no terminal to ask for confirmation; check with --dry-run, then give --yes")
	}
	fmt.Fprint(a.err, cmp.Or(f.question, "Do it?"), " [y/N] ")
	line, err := readLine(ctx, bufio.NewReader(tty))
	if err != nil {
		return fmt.Errorf("ask: %w", err)
	}
	switch strings.ToLower(strings.TrimSpace(line)) {
	case "y", "yes":
		return nil
	}
	return errors.New("nothing was done: the answer was not yes")
}

func (a *app) printPlan(p api.Plan) {
	if len(p.Steps) == 0 && p.Removal == nil {
		fmt.Fprintln(a.out, "nothing to do: the cluster is already in that state")
		return
	}
	title := strings.TrimSpace(p.Request.Kind + " " + p.Request.Target)
	if r := p.Recovery; r != nil {
		title = r.Action
		fmt.Fprintf(a.out, "Found: %s\n", clean(r.Reason))
	}
	fmt.Fprintf(a.out, "Plan: %s\n", clean(title))
	for i, s := range p.Steps {
		fmt.Fprintf(a.out, "  %d. %s\n", i+1, clean(s.Text))
	}
	if p.Removal != nil {
		for _, w := range p.Removal.Waiting {
			fmt.Fprintf(a.out, "Waits:    %s\n", clean(w))
		}
	}
	e := p.Effects
	fmt.Fprintf(a.out, "Moves:    %d user%s, %d call%s", e.Users, ending(e.Users), e.Calls, ending(e.Calls))
	loses := "nothing"
	for _, node := range e.Addresses {
		fmt.Fprintf(a.out, ", the service address of %s", clean(node))
		loses = "no registration or call state"
	}
	fmt.Fprintln(a.out)
	for _, data := range e.Data {
		fmt.Fprintf(a.out, "MAY LOSE: %s\n", clean(data))
	}
	if e.Lost+e.Exposed+len(e.Data) == 0 {
		fmt.Fprintf(a.out, "Loses:    %s\n", loses)
	} else if e.Lost+e.Exposed > 0 {
		fmt.Fprintf(a.out, "MAY LOSE: %d call%s; %d user%s may have to register again\n", e.Lost, ending(e.Lost), e.Exposed, ending(e.Exposed))
	}
	if e.Reconnect > 0 {
		fmt.Fprintf(a.out, "Phones:   %d on TCP, TLS or WebSocket must reconnect\n", e.Reconnect)
	}
	if q := e.Quorum; q.Controllers > 0 {
		fmt.Fprintf(a.out, "Quorum:   %d of %d controllers up afterwards, %d needed\n", q.Up, q.Controllers, q.Needed)
	}
	for _, w := range p.Warnings {
		fmt.Fprintf(a.out, "Note:     %s\n", clean(w))
	}
	a.printNext(p.Recovery)
}

func (a *app) printStep(number int, s api.StepResult) {
	fmt.Fprintf(a.out, "%d. %s", number, clean(string(s.Result)))
	if s.OutageMS > 0 {
		fmt.Fprintf(a.out, ", outage %.1f ms", s.OutageMS)
	}
	if s.Error != "" {
		fmt.Fprintf(a.out, ": %s", clean(s.Error))
	}
	fmt.Fprintln(a.out)
}

// printResult leaves out the steps whose end was shown.
func (a *app) printResult(r api.PlanResult, shown map[int]api.Outcome) {
	for i, s := range r.Steps {
		if shown[i+1] != s.Result {
			a.printStep(i+1, s)
		}
	}
	result := clean(string(r.Result))
	if removal := r.Plan.Removal; r.Result == api.Done && removal != nil && len(removal.Waiting) > 0 {
		result = "the removal has begun"
	}
	if q := r.Plan.Request; r.Result == api.Done && plan.RunsAs(api.PlanRun{Request: q, Basis: r.Plan.Basis}) == api.WorkerServeAlone && !q.Off {
		result = "only the groups that were active on this node are served"
	}
	fmt.Fprintf(a.out, "Result: %s", result)
	if r.OutageMS > 0 {
		fmt.Fprintf(a.out, ", outage %.1f ms", r.OutageMS)
	}
	fmt.Fprintln(a.out)
	if r.Handover != nil {
		fmt.Fprintf(a.out, "Kept:   %s\n        (%s)\n", r.Handover, api.HandoverCounts)
	}
	if r.Reconnects != nil {
		fmt.Fprintf(a.out, "Phones: %s\n", r.Reconnects)
	}
}

// ofWorker makes a command that plans something for a worker.
func (a *app) ofWorker(kind, verb, short, long, force string, also ...string) *cobra.Command {
	return a.plans(kind, &cobra.Command{
		Use: verb + " ID", Short: short, Long: long, Args: exactly("the ID of a worker"), SuggestFor: also,
		Annotations:       runs(onNode | bySSH),
		Example:           "  bellwether worker " + verb + " p1 --dry-run\n  bellwether worker " + verb + " p1 --yes --json",
		ValidArgsFunction: a.completed(workerIDs),
	}, force, nil)
}

// unserved is what --force does where something is removed.
const unserved = "proceed even if users are assigned to a group without service"

// lossy is what --force does where groups move.
const lossy = "proceed even if registrations or calls may be lost, or a node is unfit"

// worker shows workers and says what they shall do.
func (a *app) worker() *cobra.Command {
	return plural(group("worker", "List, fail over and drain workers", nil,
		a.workerShow(),
		a.ofWorker(api.WorkerFailover, "failover", "Fail a worker over to its standby",
			"Switch every group that the worker serves to its standby. Nothing is lost if the standby is in sync.\n"+
				"With --force the standby also takes a group whose worker is down, with the records that it has.", lossy, "switch", "switchover", "fail", "takeover", "move"),
		a.ofWorker(api.WorkerGiveback, "giveback", "Give its own group back to a worker",
			"Give its own group, which another worker serves, back to a worker.", lossy, "failback", "return", "restore"),
		a.ofWorker(api.WorkerDrain, "drain", "Take a worker out of service, for maintenance",
			"Take a worker out of service: its groups go to their standbys, and it is not given new users or used as\n"+
				"a standby until bellwether worker resume. Its own users are assigned to other workers when they\n"+
				"re-register.", lossy, "disable", "stop", "evacuate"),
		a.ofWorker(api.WorkerResume, "resume", "Put a worker back into service",
			"Undo bellwether worker drain or bellwether worker pause.", "", "undrain", "enable", "unpause", "start"),
		a.ofWorker(api.WorkerPause, "pause", "Pause automatic failover for a worker",
			"Pause automatic failover for a worker until bellwether worker resume: its groups stay where they\n"+
				"are even if it fails, and it takes nothing over. An operator can still move them.", "", "freeze", "hold"),
		a.workerServeAlone(),
		a.workerAdd(),
		a.ofWorker(api.WorkerRemove, "remove", "Remove a worker that has no users left",
			"Remove a worker from the running cluster, once it is drained and its users are registered elsewhere.\n"+
				"Its node does not start it again, even if its configuration lists it. The mailboxes of a voicemail\n"+
				"worker stay with its partner.", unserved, "delete", "rm", "del"),
	), "workers", a.workerList())
}

func (a *app) workerServeAlone() *cobra.Command {
	var off bool
	c := a.plans(api.WorkerServeAlone, &cobra.Command{
		Use: "serve-alone [ID]", Short: "Keep a node in service without a quorum",
		Annotations: runs(onNode | bySSH),
		Long: "Keep the workers of this node, or one of them, active when both the quorum and their standbys are lost.\n" +
			"Normally they stop serving then, to prevent a split brain. Run it on their own node, and only if the\n" +
			"other nodes are down. Registered users of their groups can call and re-register; new users cannot\n" +
			"register. It ends when the quorum returns, or with --off. If the other nodes are lost permanently,\n" +
			"see bellwether cluster recover --help. Of two nodes, bellwether cluster takeover serves all users.",
		Args: between(0, "the ID of a worker of this node"), SuggestFor: []string{"alone", "override"},
		Example:           "  bellwether worker serve-alone --yes\n  bellwether worker serve-alone p1 --off --yes",
		ValidArgsFunction: a.completed(workerIDs),
	}, "", func(r *api.PlanRequest) { r.Off = off })
	c.Flags().BoolVar(&off, "off", false, "stop serving alone")
	return c
}

func (a *app) workerAdd() *cobra.Command {
	var kind, node string
	c := a.plans(api.WorkerAdd, &cobra.Command{
		Use: "add ID --kind KIND --node NODE", Short: "Add a worker to the running cluster",
		Annotations: runs(onNode | bySSH),
		Long: "Add a worker to a running node. It is active at once, is paired automatically, and gets new users\n" +
			"by min-user; the setting ha.fill_per_second bounds how fast. Its node starts it again after a restart,\n" +
			"even if its configuration does not list it.",
		Args:              exactly("the ID of the new worker"),
		Example:           "  bellwether worker add p4 --kind p-cscf --node n2",
		ValidArgsFunction: cobra.NoFileCompletions,
	}, "", func(r *api.PlanRequest) { r.WorkerKind, r.Node = kind, node })
	c.Flags().StringVar(&kind, "kind", "", "`KIND` of the worker: "+state.KindNames(0))
	c.Flags().StringVar(&node, "node", "", "`NODE` that runs it")
	_ = c.RegisterFlagCompletionFunc("kind", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return kindWords(0), cobra.ShellCompDirectiveNoFileComp
	})
	_ = c.RegisterFlagCompletionFunc("node", a.completed(nodeNames))
	return c
}

func (a *app) controllers() *cobra.Command {
	transfer := a.plans(api.ControllerTransfer, &cobra.Command{
		Use: "transfer [NAME]", Short: "Transfer the leadership to another controller", Args: between(0, "the NAME of a controller"),
		Annotations: runs(onNode | bySSH),
		Long:        "Transfer the leadership to the named controller, or to the most up-to-date one. Calls are not affected.",
		Example:     "  bellwether controller transfer n2",
		SuggestFor:  []string{"move", "switch", "handover", "promote"}, ValidArgsFunction: a.completed(nodeNames),
	}, "", nil)
	remove := a.plans(api.ControllerRemove, &cobra.Command{
		Use: "remove NAME", Short: "Remove a permanently lost controller from the quorum", Args: exactly("the NAME of a controller"),
		Annotations: runs(onNode | bySSH),
		Long: "Remove a permanently lost controller, so that it no longer counts for the quorum. It must be down.\n" +
			"Its certificate stays valid; bellwether node remove and bellwether node replace revoke it.\n" +
			"A replacement joins under the same name with a new token (see bellwether cluster token --help). The old\n" +
			"machine can rejoin too, by bellwether recover.",
		Example:    "  bellwether controller remove n3 --dry-run\n  bellwether controller remove n3",
		SuggestFor: []string{"kick", "drop", "forget"}, ValidArgsFunction: a.completed(nodeNames),
	}, "", nil)
	return plural(ofCluster(group("controller", "List the controllers, and choose the leader", []string{"leader", "raft", "quorum"}, transfer, remove)), "controllers", a.controllerList())
}

func (a *app) controllerList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the controllers", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.Node, error) {
			all, err := c.Nodes(ctx)
			list := []api.Node{}
			for _, n := range all {
				if n.Controller {
					list = append(list, n)
				}
			}
			return list, err
		}, func(l []api.Node) error {
			t := a.table(a.out, "CONTROLLER", "CLUSTER ADDRESS", "LEADER", "VOTES", "UP", "VERSION").spared("VERSION", "CLUSTER ADDRESS")
			for _, n := range l {
				t.add(n.Name, n.Address, yes(n.Leader), yes(n.Votes)+screens.Change(n), yes(n.Connected), n.Versions())
			}
			return t.end()
		}),
	}
}

// nodeNames offers nodes.
func nodeNames(ctx context.Context, c *api.Client, _ string) ([]string, error) {
	list, err := c.Nodes(ctx)
	var names []string
	for _, n := range list {
		names = append(names, n.Name)
	}
	return names, err
}
