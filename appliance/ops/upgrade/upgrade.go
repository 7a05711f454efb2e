// Package upgrade restarts the nodes of a cluster one by one, so that each runs the
// version that is installed there.
//
// It installs nothing and uses the admin API only. A node that is told to restart makes a
// backup, hands over its groups, addresses and the lead as planned, and stops.
//
// Invariants: one upgrade runs at a time, by a lease; a node is told only while all nodes
// are there and vote and all standbys are in sync; the leader is last.
//
// Failure modes: it stops at the first node that does not come back, and the others go
// on as they are. Broken off, it leaves nothing to undo, and goes on when it is run again.
package upgrade

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/state"
)

const (
	lookEvery  = 250 * time.Millisecond
	askWithin  = 5 * time.Second
	leaseEvery = api.UpgradeLease / 5
	// calmFor is for how long a cluster has to be well: a version that ends at once does not pass.
	calmFor = 3 * time.Second
)

// Cluster is an api.Client.
type Cluster interface {
	Status(context.Context) (api.Status, error)
	Upgrade(context.Context, api.Upgrade) error
}

// Step is the restart of a node.
type Step struct {
	Node string `json:"node"`
	From string `json:"from"`
	To   string `json:"to"`
}

// Plan lists the nodes at which another version is installed than runs.
func Plan(s api.Status) []Step {
	steps := []Step{}
	for _, leads := range []bool{false, true} {
		for _, n := range s.Nodes {
			if n.Installed != "" && n.Leader == leads {
				steps = append(steps, Step{n.Name, n.Version, n.Installed})
			}
		}
	}
	return steps
}

// CheckVersions refuses a cluster in which a restarted node would refuse the others. Such a release
// reports no schema, and beside it a later one does not raise the schema although all nodes are up.
func CheckVersions(s api.Status) error {
	if len(s.Nodes) == 1 || s.Schema >= consensus.MinPeerVersion || s.Schema > 0 && Unwell(s) != nil {
		return nil
	}
	return api.Errorf(api.Conflict, "no node was restarted: a node %s", consensus.TooOld).
		Advise("install that version on every node, and run 'bellwether cluster upgrade' before you install this one")
}

// Unwell says why a cluster could not do without a node now; nil if it could, or has only one voter.
func Unwell(s api.Status) error {
	if !s.Quorum {
		return errors.New("no quorum")
	}
	_, voters := s.Voters()
	for _, n := range s.Nodes {
		switch {
		case n.Joining || n.Leaving:
			return fmt.Errorf("node %s is %s", n.Name, s.NodeState(n))
		case !n.Connected:
			return fmt.Errorf("node %s is down", n.Name)
		case n.Controller && !n.Votes && !HandsOverVote(s) && voters < s.DesiredVoters:
			return fmt.Errorf("node %s is not a voter yet", n.Name)
		}
	}
	if voters == 2 && !HandsOverVote(s) {
		return errors.New("one of two voters is not a quorum")
	}
	for _, w := range s.Workers {
		switch {
		case !w.Connected || w.Silent:
			return fmt.Errorf("the group of worker %s has no service", w.ID)
		case len(s.Nodes) == 1:
		case w.Mode == "paused":
			return fmt.Errorf("worker %s is paused, so it would not be handed over", w.ID)
		case !w.Synced && (w.Standby != "" || w.Users > 0 || mayHaveRecords(w)):
			return fmt.Errorf("worker %s has no standby in sync", w.ID)
		}
	}
	return nil
}

// HandsOverVote reports whether a voter that the quorum needs hands its vote over when it stops.
func HandsOverVote(s api.Status) bool {
	return len(s.Nodes) == 2 || len(s.Nodes) > 2 && s.DesiredVoters == 1
}

// mayHaveRecords reports whether a worker of a kind without users has something to
// lose: calls, or records that the status does not count.
func mayHaveRecords(w api.Worker) bool {
	return state.Kind(w.Kind).RecordsOnly() && (state.Kind(w.Kind) == state.Voicemail || w.Calls == nil || *w.Calls > 0)
}

// Run carries steps out. Each may take as long as patience.
func Run(ctx context.Context, c Cluster, steps []Step, patience time.Duration, say func(format string, args ...any)) error {
	w := &walk{c: c, id: rand.Text(), patience: patience}
	if err := w.lease(ctx, api.Upgrade{}); err != nil {
		return err
	}
	defer func() { _ = w.lease(context.WithoutCancel(ctx), api.Upgrade{End: true}) }() // else it runs out
	if err := w.until(ctx, "", 0, Unwell); err != nil {
		return fmt.Errorf("no node was restarted: %w; see 'bellwether status'", err)
	}
	for _, step := range steps {
		say("%s: backup, handover, restart with %s ...", step.Node, step.To)
		began := time.Now()
		err := w.until(ctx, step.Node, calmFor, func(s api.Status) error {
			if !slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Name == step.Node && n.Version == step.To }) {
				return fmt.Errorf("it does not run %s", step.To)
			}
			return Unwell(s)
		})
		if err != nil {
			return fmt.Errorf("the upgrade stopped at node %s: %w; see 'bellwether status' and that node's journal, then run this again", step.Node, err)
		}
		say("%s: runs %s and is in sync, after %.0f s", step.Node, step.To, time.Since(began).Seconds())
	}
	say("Done. Groups and addresses are given back according to ha.giveback, by default in a minute or two; until then there are taken_over alarms.")
	return nil
}

type walk struct {
	c        Cluster
	id       string
	patience time.Duration
}

func (w *walk) lease(ctx context.Context, u api.Upgrade) error {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	u.ID = w.id
	return w.c.Upgrade(ctx, u)
}

// until keeps the lease until nothing has been wrong for a while. A node is told to restart
// only as long as the cluster can do without it. The one that is asked may be away meanwhile.
func (w *walk) until(ctx context.Context, restart string, calm time.Duration, wrong func(api.Status) error) error {
	var leased time.Time
	var told api.Upgrade
	why := errors.New("timed out")
	for began, bad := time.Now(), time.Now(); time.Since(began) < w.patience; {
		within, cancel := context.WithTimeout(ctx, askWithin)
		s, unanswered := w.c.Status(within)
		cancel()
		var tell api.Upgrade
		if Unwell(s) == nil {
			tell.Restart = restart
		}
		if err := cmp.Or(unanswered, wrong(s)); err != nil {
			why, bad = err, time.Now()
		} else if time.Since(bad) >= calm {
			return nil
		}
		if tell != told || time.Since(leased) >= leaseEvery {
			var refusal *api.Error
			if err := w.lease(ctx, tell); err == nil {
				told, leased = tell, time.Now()
			} else if errors.As(err, &refusal) && refusal.Code == api.Conflict {
				return errors.New(refusal.Message)
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(lookEvery):
		}
	}
	return errors.New(why.Error()) // what a node that was away advises is of no use here
}
