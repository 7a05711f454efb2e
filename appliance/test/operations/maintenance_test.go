//go:build integration || soak

package operations

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func command(line string) func(*office) { return func(o *office) { o.do(line) } }

func kill(name string) func(*office) { return func(o *office) { o.Node(name).Kill() } }

// duringARecording has the media server of n1 record.
func duringARecording(happen func(*office)) func(*office) {
	return func(o *office) { o.recordAt(o.Node("n1"), happen) }
}

func duringACall(happen func(*office)) func(*office) {
	return func(o *office) {
		_, err := o.call(o.alice, "bob@"+domain, func(*phone.Talk) error { happen(o); return nil })
		o.must(err)
	}
}

func (o *office) join(name string) {
	o.await(func() error { _, err := o.Add(o.machine(name)); return err })
}

func (o *office) awaitExit(name string) {
	o.t.Helper()
	eventually.True(o.t, soak.HangTimeout, "the exit of "+name, func() bool { return !o.Node(name).Running() })
}

// losesNothing runs a plan, which must not speak of a loss.
func (o *office) losesNothing(line string) {
	o.t.Helper()
	if out := o.do(line + " --yes"); strings.Contains(out, "MAY LOSE") {
		o.t.Errorf("%s:\n%s", line, out)
	}
}

func growTo(nodes int) func(*office) {
	return func(o *office) {
		for len(o.Nodes) < nodes {
			o.join(fmt.Sprint("n", len(o.Nodes)+1))
		}
		o.settle()
	}
}

func start(name string) func(*office) {
	return func(o *office) {
		o.must(o.Node(name).Start())
		o.do("node resume --yes " + name)
		o.settle()
	}
}

func replace(name string) func(*office) {
	return func(o *office) {
		o.losesNothing("node replace " + name)
		o.awaitExit(name)
		o.must(o.Forget(name))
		o.await(o.checkCallRecords)
		o.join(name)
		o.do("node resume --yes " + name)
		o.settle()
	}
}

// remove gives the phones another proxy first. Their users stay at the node's workers until the
// removal has begun.
func remove(name string, flags ...string) func(*office) {
	return func(o *office) {
		ctx := o.t.Context()
		o.must(errors.Join(o.alice.Unregister(ctx), o.bob.Unregister(ctx), o.carol.register("0")))
		o.connect(o.desk())
		o.losesNothing("node remove --no-wait " + name + " " + strings.Join(flags, " "))
		var refreshed time.Time
		o.await(func() error {
			nodes, err := o.desk().Admin.Nodes(ctx)
			if !slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Name == name }) {
				return err
			}
			if time.Since(refreshed) > time.Second {
				refreshed, err = time.Now(), errors.Join(o.alice.Register(ctx), o.bob.Register(ctx), o.carol.register("3600"))
			}
			plan, refusal := o.desk().Admin.Plan(ctx, api.PlanRequest{Kind: api.NodeRemove, Target: name})
			return errors.Join(fmt.Errorf("the removal is %+v", plan.Removal), refusal, err)
		})
		o.must(o.Forget(name))
		o.settle()
	}
}

func removeVoicemailWorker(o *office) {
	workers, err := o.desk().Admin.Workers(o.t.Context())
	o.must(err)
	workers = slices.DeleteFunc(workers, func(w api.Worker) bool { return w.Kind != "voicemail" })
	id := slices.MinFunc(workers, func(a, b api.Worker) int { return cmp.Compare(a.Group, b.Group) }).ID
	o.losesNothing("worker drain " + id)
	o.record(func(o *office) { o.losesNothing("worker remove " + id) })
}

func takeOver(o *office) {
	o.Node("n1").Kill()
	o.do("cluster takeover --yes")
	o.await(o.checkMailbox)
	o.record(func(*office) {})
}

func rejoin(o *office) {
	o.must(o.Node("n1").Start())
	o.awaitExit("n1")
	o.doAt(o.Node("n1"), "cluster rejoin --yes")
	start("n1")(o)
}

func drainAndStop(name string) func(*office) {
	return func(o *office) {
		o.losesNothing("node drain " + name)
		o.must(o.Node(name).Stop())
	}
}

// backUp returns the command that restores a new backup of n1.
func (o *office) backUp() string {
	n1, dir := o.Node("n1"), e2e.Dir(o.t)
	file, keyFile := filepath.Join(dir, "backup.tar"), filepath.Join(dir, "key")
	o.doAt(n1, "backup create "+file)
	key, err := os.ReadFile(backup.KeyFile(n1.DataDir()))
	o.must(errors.Join(err, os.WriteFile(keyFile, key, 0o600)))
	return "backup restore --yes " + file + " --key " + keyFile
}

// restore loses all three machines. The phones are restarted, as the manual says.
func restore(elsewhere bool) func(*office) {
	return func(o *office) {
		n1, line := o.Node("n1"), o.backUp()
		n1.Kill()
		o.must(errors.Join(o.Forget("n2"), o.Forget("n3"), os.RemoveAll(n1.DataDir()), os.RemoveAll(n1.RunDir()), os.Remove(n1.ConfigFile())))
		if elsewhere {
			o.at = loopback.Network()
			n1.NodeSpec = o.machine("n1")
			line += fmt.Sprintf(" --cluster-address %v --service-address %v", n1.Address, n1.Service)
		}
		o.doAt(n1, line)
		o.must(n1.Start())
		o.connect(n1) // before the others have joined
		growTo(3)(o)
	}
}

// restoreAfter is for a single node, which damage gets stopped. An intact journal keeps a later
// message, and the registrations.
func restoreAfter(damage func(*office), intact bool) func(*office) {
	return func(o *office) {
		line := o.backUp()
		if intact {
			o.record(func(*office) {})
		}
		o.must(o.Stop())
		damage(o)
		whileStopped(func(o *office) { o.doAt(o.Node("n1"), line) })(o)
		if intact {
			o.carol = newWatcher(o, o.Node("n1"))
		} else {
			o.connect(o.Node("n1"))
		}
	}
}
