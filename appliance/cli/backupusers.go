package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

// namedInPlan is how many users or forwardings an item of a plan names. --json has all.
const namedInPlan = 20

// restorePlan is the JSON of a restore's plan.
type restorePlan struct {
	backup.Manifest
	backup.Access
}

func listedInPlan(names []string) string {
	text := strings.Join(names[:min(len(names), namedInPlan)], ", ")
	if more := len(names) - namedInPlan; more > 0 {
		text += fmt.Sprintf(" and %d more, which --json lists", more)
	}
	return text
}

// printRestoredUsers names those whom a restore brings back, leaves out or removes.
func (a *app) printRestoredUsers(r *api.RestoredUsers) {
	if r == nil {
		return
	}
	users := func(impis []string) string {
		names := make([]string, len(impis))
		for i, impi := range impis {
			names[i] = api.ShortName(impi)
		}
		return listedInPlan(names)
	}
	var returns, forwardings []string
	locked := map[string]bool{}
	for _, impi := range r.Locked {
		locked[impi] = true
	}
	if open := slices.DeleteFunc(slices.Clone(r.Returning), func(impi string) bool { return locked[impi] }); len(open) > 0 {
		returns = append(returns, counted(len(open), "user")+", with the passwords of then: "+users(open))
	}
	if len(r.Locked) > 0 {
		returns = append(returns, counted(len(r.Locked), "removed user")+", without password, SIM or services: "+users(r.Locked),
			"(--old-credentials brings those back too; afterwards, --user does so for one)")
	}
	for _, f := range r.Forwardings {
		forwardings = append(forwardings, api.ShortName(f.User)+" to "+f.Target)
	}
	if len(forwardings) > 0 {
		returns = append(returns, counted(len(forwardings), "forwarding")+": "+listedInPlan(forwardings))
	}
	if a.printItem("Returns", returns...); len(r.Displaced) > 0 {
		a.printItem("Leaves out", counted(len(r.Displaced), "user")+" whose number has another holder now: "+users(r.Displaced),
			"their mailboxes are set aside; see 'bellwether voicemail restore'")
	}
	if len(r.Replaced) > 0 {
		a.printItem("Keeps", "the later password, SIM or restrictions of "+counted(len(r.Replaced), "user")+": "+users(r.Replaced),
			"(--old-credentials brings back those of the backup)")
	}
	if len(r.Lost) > 0 {
		a.printItem("Removes", counted(len(r.Lost), "user")+" added after the backup: "+users(r.Lost))
	}
}

// printRestoredAccess says what a cluster's restore does to users, administrators and nodes.
func (a *app) printRestoredAccess(r backup.Access, cfg *config.Config) {
	a.printRestoredUsers(r.Users)
	if r.Unknown && !cfg.Standalone {
		a.printItem("Returns", "every password of then: "+cfg.Node.Name+" has no log that tells which were replaced.",
			"(If another node has its log, restore there.)")
	}
	if len(r.Revoked) > 0 {
		a.printItem("Leaves out", "the revoked access of "+listedInPlan(r.Revoked))
	}
	if len(r.Suspended) > 0 {
		a.printItem("Suspends", "the access of "+listedInPlan(r.Suspended)+", until 'bellwether access resume NAME'")
	}
	if len(r.Peers) > 0 {
		a.printItem("Leaves out", "the trust in the SIP peers "+listedInPlan(r.Peers))
	}
	if len(r.Nodes) > 0 {
		a.printItem("Refuses", "the machines that were removed or replaced: "+listedInPlan(r.Nodes), "(remove them once more, or join them with new tokens)")
	}
}

func (a *app) printConsoleKeys(b backup.Backup, cfg *config.Config) {
	if b.DisablesConsoleKeys(cfg.Node.DataDir) {
		a.printItem("Suspends", "the keys of the SSH console, until you uncomment them in authorized_keys")
	}
}

// restoreUser restores one user into a running cluster or ring.
func (a *app) restoreUser(cmd *cobra.Command, b backup.Backup, user string, f consent) error {
	ctx, pn := cmd.Context(), p2p.Client{Dir: a.pnHome()}
	plan := func() (api.RestoredUsers, error) { return pn.PlanRestore(ctx, b, user) }
	run := func() error { return pn.RestoreUser(ctx, b, user, a.backupProgress()) }
	connect := pn.Admin
	switch {
	case b.Ring == nil && pn.Dir != "":
		return errClusterBackup
	case b.Ring != nil && pn.Dir == "":
		return errors.New("the backup is a ring's, and no PN is here; name one with --socket")
	case b.Ring == nil:
		node, err := a.client(cmd)
		if err != nil {
			return err
		}
		defer node.Close()
		plan = func() (api.RestoredUsers, error) { return b.PlanUser(ctx, node, user) }
		run = func() error { return b.RestoreUser(ctx, node, user, a.backupProgress()) }
		connect = func(context.Context) (*api.Client, error) { return a.client(cmd) }
	}
	users, err := plan()
	if err != nil {
		return err
	}
	if !a.json {
		a.printItem("Plan", "add what "+user+" had on "+stamp(b.Manifest.Made)+" and lacks now:", "services, caller settings, mailbox and messages")
		a.printRestoredUsers(&users)
		a.printItem("Keeps", "all that this user has now, and everybody else")
		a.printItem("Lacks", b.Manifest.Contents.Lacks...)
		if b.Manifest.Format < backup.Format {
			a.printItem("Then", "'bellwether voicemail restore' gives a mailbox that is set aside back")
		}
	}
	return a.runRestore(ctx, f, restorePlan{b.Manifest, backup.Access{Users: &users}}, a.repeatable(a.warningOfDeadEnds(ctx, connect, run)))
}

// repeatable adds the last line to a restore that only adds.
func (a *app) repeatable(run func() error) func() error {
	return func() error {
		if err := run(); err != nil {
			return fmt.Errorf("%w; what is restored stays, so restore again", err)
		}
		_, err := fmt.Fprintln(a.err, "done")
		return err
	}
}

// runRestore carries out a plan that has been shown.
func (a *app) runRestore(ctx context.Context, f consent, plan restorePlan, run func() error) (err error) {
	if !f.dry {
		if err = a.agree(ctx, f); err == nil {
			err = run()
		}
	}
	if err != nil || !a.json {
		return err
	}
	return a.print(plan)
}
