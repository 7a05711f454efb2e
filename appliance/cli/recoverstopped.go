package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/setup"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/plan"
	"bellwether/controller/machine"
)

// stoppedPlan is a recovery that this command carries out itself, in one step.
type stoppedPlan struct {
	api.Plan
	run func() (aside []string, err error) // nil: the plan has no step
}

func newStoppedPlan(r api.Recovery) *stoppedPlan {
	return &stoppedPlan{Plan: api.Plan{
		Request: api.PlanRequest{Kind: api.Recover}, Basis: map[string]string{}, Steps: []api.PlanStep{}, Warnings: []string{},
		Effects: api.Effects{Addresses: []string{}}, Recovery: &r,
	}}
}

// recoverStopped is bellwether recover where no node answers on this machine.
func (a *app) recoverStopped(cmd *cobra.Command, f consent) error {
	if err := a.readsData(cmd, nil); err != nil {
		return err
	}
	cfg, id, err := a.offline()
	if err != nil {
		return err
	}
	held, err := identity.Hold(cfg.Node.DataDir)
	if errors.Is(err, identity.ErrHeld) {
		return a.printAdvice(newStoppedPlan(plan.Choose(plan.Situation{Self: cfg.Node.Name, Process: plan.Unresponsive})).Plan, f)
	}
	if err != nil {
		return fmt.Errorf("check that node %s is stopped: %w", cfg.Node.Name, err)
	}
	defer func() { _ = held.Close() }() // it is only a lock
	ctx := cmd.Context()
	p, err := a.planStopped(ctx, cfg, id)
	switch {
	case err != nil:
		return err
	case p.run == nil:
		return a.printAdvice(p.Plan, f)
	case a.json && f.dry:
		return a.print(p.Plan)
	case !a.json:
		a.printPlan(p.Plan)
	}
	if f.dry {
		return nil
	}
	off, err := a.agreeTo(ctx, p.Recovery, f)
	if err == nil && len(off) > 0 && !plan.Discards(*p.Recovery) {
		err = stillOff(ctx, cfg, id, off)
	}
	if err != nil {
		return err
	}
	aside, err := p.run()
	if err := cmp.Or(err, identity.GiveBack(cfg.Node.DataDir), held.Close()); err != nil {
		return err
	}
	return a.printRecovered(p.Plan, aside, a.startPackaged(ctx))
}

// stillOff asks the other nodes again, since the operator may have taken long.
func stillOff(ctx context.Context, cfg *config.Config, id *identity.Identity, off []string) error {
	s, err := backup.PollOthers(ctx, machine.Machine{}, cfg, id)
	return cmp.Or(err, ctx.Err(), s.CheckNames(off))
}

func (a *app) planStopped(ctx context.Context, cfg *config.Config, id *identity.Identity) (*stoppedPlan, error) {
	s, log, err := backup.Examine(ctx, machine.Machine{}, cfg, id)
	if err != nil {
		return nil, err
	}
	p := newStoppedPlan(plan.Choose(s))
	switch p.Recovery.Action {
	case api.RecoverByRejoin:
		p.Steps = []api.PlanStep{{Text: fmt.Sprintf("set raft and store in %s aside, so that %s copies everything from the cluster", cfg.Node.DataDir, s.Self)}}
		p.Effects.Data = []string{s.RejoinLoses() + "; its call records are kept"}
		p.run = func() ([]string, error) { return backup.Rejoin(cfg) }
	case api.RecoverFromLog:
		return p, p.fromLog(cfg, id, log)
	case api.RecoverByStart:
		for i, next := range p.Recovery.Next {
			p.Recovery.Next[i] = strings.Replace(next, "start node "+s.Self, "start it with '"+a.starter()+"'", 1)
		}
	}
	return p, nil
}

func (p *stoppedPlan) fromLog(cfg *config.Config, id *identity.Identity, log consensus.Recovery) error {
	move, err := moveTo(cfg, log.State)
	if err != nil {
		return err
	}
	if move.Moved() {
		return api.Errorf(api.Conflict, "node %s has other addresses than the cluster knows", cfg.Node.Name).Advise("see 'sudo bellwether cluster recover --dry-run'")
	}
	p.Revision, p.Effects.Quorum = log.Index, api.Quorum{Controllers: 1, Up: 1, Needed: 1}
	p.Steps = []api.PlanStep{{Text: fmt.Sprintf("keep a copy of the Raft log (term %d, index %d), and make %s the only voter", log.Term, log.Index, cfg.Node.Name)}}
	_, p.Effects.Data = recoveryLoss(log.State, cfg.Node.Name)
	if log.Out > 0 {
		p.Effects.Data = append(p.Effects.Data, fmt.Sprintf("the changes in %d damaged log entries", log.Out))
	}
	if len(p.Recovery.Off) > 0 {
		p.Warnings = []string{
			"if several nodes have their disks, compare their plans, and recover on the one with the highest term, then index",
			"the other nodes MUST BE OFF: if they are only cut off, two clusters serve the same users (split brain)",
		}
	}
	p.run = func() ([]string, error) {
		r, err := consensus.Recover(filepath.Join(cfg.Node.DataDir, "raft"), cfg.Node.Name, id.ClusterID)
		if err != nil {
			return nil, err
		}
		return []string{r.Backup}, identity.SaveMembers(cfg.Node.DataDir, move.Members)
	}
	return nil
}

// startPackaged starts the package's service, and reports whether it has.
func (a *app) startPackaged(ctx context.Context) bool {
	return a.packaged() && exec.CommandContext(ctx, "systemctl", "start", setup.Unit).Run() == nil
}

func (a *app) printRecovered(p api.Plan, aside []string, started bool) error {
	if a.json {
		return a.print(struct {
			api.PlanResult
			Aside   []string `json:"set_aside"`
			Started bool     `json:"started"`
		}{api.PlanResult{Plan: p, Result: api.Done, Steps: []api.StepResult{{Text: p.Steps[0].Text, Result: api.Done}}}, aside, started})
	}
	for _, dir := range aside {
		_, _ = fmt.Fprintf(a.out, "set aside: %s\n", clean(dir))
	}
	if started {
		_, _ = fmt.Fprintln(a.out, "Result: done; the node runs")
	} else {
		_, _ = fmt.Fprintf(a.out, "Result: done; start the node: %s\n", a.starter())
	}
	return nil
}
