//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/ops/upgrade"
	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
	"bellwether/controller/link/rpc"
)

// actWithin is how long an operator stays with a command that waits, before the next step.
const actWithin = 6 * time.Second

// savedBackup is a backup that is kept off its machine.
type savedBackup struct {
	api.Backup
	members []*node
}

// leading returns the node at which an operator finds a leader, with its status; nil if there is none.
func (o *operation) leading(not *node) (*node, api.Status) {
	for _, n := range o.runningNodes() {
		if st, err := n.status(); err == nil && st.Quorum && n != not {
			return n, st
		}
	}
	return nil, api.Status{}
}

// confirm makes a plan and confirms it unread. The nodes that it takes for off are switched off.
func (o *operation) confirm(at *node, request api.PlanRequest) (p api.Plan, err error) {
	defer func() {
		o.story.tell("  at %v, %s %s: %s; %s", at, request.Kind, request.Target, describePlan(p), oneLine(err))
	}()
	if at == nil {
		return p, errors.New("no node has a leader")
	}
	ctx, cancel := context.WithTimeout(o.t.Context(), 30*time.Second)
	defer cancel()
	if p, err = at.admin.Plan(ctx, request); err != nil {
		return p, err
	}
	o.heed(p)
	if len(p.Steps) == 0 {
		return p, nil
	}
	run := api.PlanRun{Request: p.Request, Basis: p.Basis}
	if p.Recovery != nil {
		run.Off = p.Recovery.Off
		if !plan.Discards(*p.Recovery) {
			o.switchOff(run.Off)
		}
	}
	o.ledger.confirm(p)
	if request.Kind != api.NodeResume {
		o.giveUpCopies()
	}
	r, err := at.admin.RunPlan(ctx, run, nil)
	if err == nil && r.Result != api.Done {
		err = fmt.Errorf("%s: %s", r.Result, r.Error)
	}
	return p, err
}

func describePlan(p api.Plan) string {
	text := fmt.Sprintf("%d steps, loses %q, exposes %d, notes %q", len(p.Steps), p.Effects.Data, p.Effects.Exposed, p.Warnings)
	if p.Removal != nil {
		text += fmt.Sprintf(", waits %q", p.Removal.Waiting)
	}
	if p.Recovery != nil {
		text += fmt.Sprintf(", %+v", *p.Recovery)
	}
	return text
}

// insist is confirm, and again by force if the refusal offers that.
func (o *operation) insist(at *node, request api.PlanRequest) error {
	_, err := o.confirm(at, request)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Force {
		request.Force = true
		_, err = o.confirm(at, request)
	}
	return err
}

// giveUpCopies says that the operator has taken a copy of the data out of use.
func (o *operation) giveUpCopies() {
	o.whole, o.copiedTwice = false, false
	o.ledger.setTwice(false)
}

func (o *operation) switchOff(names []string) {
	for _, n := range o.all {
		if slices.Contains(names, n.name) {
			n.powerOff()
		}
	}
}

// retire takes a machine out of the room. Its disk stays as it is.
func (o *operation) retire(n *node) {
	n.powerOff()
	o.all = o.others(n)
	o.ledger.left(n, o.all)
	o.keepers = slices.DeleteFunc(o.keepers, func(k *node) bool { return k == n })
}

// join tries the running nodes, since only a voter issues tokens.
func (o *operation) join(name, role string) {
	if o.named(name) != nil {
		return
	}
	n := o.newMachine(name, role)
	for _, issuer := range o.runningNodes() {
		n.token = ""
		err := n.join(issuer)
		if o.story.tell("  %s joins by %v: %v", name, issuer, err); err != nil {
			continue
		}
		o.all, o.ledger.disks, o.whole = append(o.all, n), append(o.ledger.disks, n), false
		o.snapshots[n] = n.snapshot()
		time.Sleep(actWithin)
		return
	}
}

// remove first takes the node's address out of the phones. It leaves a removal that waits to the leader.
func (o *operation) remove(n *node, force bool) {
	at, _ := o.leading(n)
	o.closePhones(func(p *deskPhone) bool { return p.at == n.name })
	if _, err := o.confirm(at, api.PlanRequest{Kind: api.NodeRemove, Target: n.name, Force: force}); err != nil {
		return
	}
	o.keepers = slices.DeleteFunc(o.keepers, func(k *node) bool { return k == n })
	time.Sleep(time.Second)
	_ = o.registerPhones(true) // which moves their users, unless a fault prevents it
	time.Sleep(actWithin)
	o.retireRemoved()
}

// retireRemoved takes the machines away that the cluster no longer lists.
func (o *operation) retireRemoved() {
	at, st := o.leading(nil)
	if at == nil {
		return
	}
	for _, n := range o.all {
		if !n.runs() && !slices.ContainsFunc(st.Nodes, func(m api.Node) bool { return m.Name == n.name }) {
			o.story.tell("  %v is no member any more", n)
			if !o.lost[n] {
				n.powerOff() // a node that has exited by itself leaves nothing behind
				o.confirmJoin(plan.Choose(n.examine()))
			}
			o.retire(n)
		}
	}
}

func (o *operation) replace(old *node) {
	at, _ := o.leading(old)
	if o.insist(at, api.PlanRequest{Kind: api.NodeReplace, Target: old.name}) != nil {
		return
	}
	time.Sleep(actWithin) // the new machine is set up
	o.retire(old)
	o.join(old.name, roleOf(old.cfg.Witness()))
	_, _ = o.confirm(at, api.PlanRequest{Kind: api.NodeResume, Target: old.name}) // else the next repair does it
}

func roleOf(witness bool) string {
	if witness {
		return joining.Witness
	}
	return pki.Controller
}

func (o *operation) drain(n *node) {
	at, _ := o.leading(nil)
	_ = o.insist(at, api.PlanRequest{Kind: api.NodeDrain, Target: n.name}) // the story has a refusal
}

func (o *operation) backUp(n *node) {
	if !o.whole {
		return
	}
	dir := o.tempDir()
	made, err := n.admin.Backup(o.t.Context(), filepath.Join(dir, "backup.tar"))
	o.must(err)
	key, err := os.ReadFile(made.Key)
	o.must(err)
	made.Key = filepath.Join(dir, "backup.key")
	o.must(os.WriteFile(made.Key, key, 0o600))
	o.saved = savedBackup{made, slices.Clone(o.all)}
}

// restore takes the steps of the manual, on a server that was a member when the backup was made.
func (o *operation) restore(n *node) {
	if o.lost[n] || n.cfg.Witness() || !slices.Contains(o.saved.members, n) {
		return
	}
	for _, other := range o.all {
		other.powerOff()
	}
	elsewhere := slices.DeleteFunc(slices.Clone(o.ledger.entries), func(e *entry) bool { return e.twice || len(o.all) == 1 })
	o.giveUpCopies()
	for _, later := range o.all {
		if !slices.Contains(o.saved.members, later) { // it needs an empty data directory
			o.ledger.excuse(o.ledger.onlyAt(later.name), callRecord)
			later.goBackTo(snapshot{})
			o.retire(later)
		}
	}
	kept := n.restoreWith(o.saved.Backup, false)
	afterBackup := func(e *entry) bool { return e.at.After(o.saved.Made) }
	o.ledger.excuse(afterBackup, userChanges...)
	o.ledger.excuse(o.ledger.onlyAt(""), callRecord) // those of calls in progress, and in other nodes' journals
	if len(kept.Voicemail.Records) == 0 || !kept.Later {
		o.ledger.excuse(afterBackup, voiceMessage)
	} else { // the plan names the messages that others have taken without this node
		o.ledger.excuse(func(e *entry) bool { return afterBackup(e) && slices.Contains(elsewhere, e) }, voiceMessage)
	}
	o.story.tell("  restored, with %d records of voicemail from the disk; they prevail: %v", len(kept.Voicemail.Records), kept.Later)
	o.keepers = []*node{n}
	o.restartPhones()
	n.boot()
	time.Sleep(noticeWithin)
}

// upgrade installs another version everywhere, and runs 'cluster upgrade' at a node.
func (o *operation) upgrade(at *node) {
	if !at.runs() {
		return
	}
	for _, n := range o.all {
		n.installed.Store(new(fmt.Sprint(version, ".", o.added)))
	}
	time.Sleep(2 * time.Second) // the nodes report it
	st, err := at.status()
	if err != nil {
		return
	}
	done := make(chan error)
	go func() { done <- upgrade.Run(o.t.Context(), at.admin, upgrade.Plan(st), 2*actWithin, o.story.tell) }()
	for {
		select {
		case n := <-o.restarts:
			ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
			_ = n.askFront(ctx, rpc.Leave, nil) // the supervisor stops in any case
			cancel()
			n.powerOff()
			n.started.Store(n.installed.Load())
			n.boot()
		case err := <-done:
			o.story.tell("  upgrade: %v", err)
			o.whole = o.whole && err == nil
			return
		}
	}
}

// heed restarts the phones if a plan says that they may have to register again.
func (o *operation) heed(p api.Plan) {
	if p.Effects.Exposed > 0 || p.Recovery != nil && strings.Contains(fmt.Sprint(p.Recovery.Next), "register again") {
		o.restartPhones()
	}
}
