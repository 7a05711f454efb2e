//go:build soak

package chaos

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// TestGrowingAndShrinkingLosesNothing takes a cluster from 1 node to 3, 5, 9 and 3 with the
// operator's commands, while sipp registers and calls. A node is killed during each kind of change.
func TestGrowingAndShrinkingLosesNothing(t *testing.T) {
	g := startAlone(t)

	g.crashAtStart(g.join(2, "controller"))
	g.settle(1, "n1")
	g.join(3, "controller")
	g.settle(3)
	g.wantSpread()

	g.join(4, "controller")
	g.settle(3, "n1", "n2", "n3")
	leader := g.Nodes[g.leader()]
	g.join(5, "controller")
	g.crash(leader)
	g.settle(5)
	g.wantSpread()

	controllers := []string{"n1", "n2", "n3", "n4", "n5"}
	first := g.join(6, "worker")
	g.waitFor("users begin to move to n6", func(s api.Status) bool {
		return slices.ContainsFunc(s.Workers, func(w api.Worker) bool { return w.Node == "n6" && w.Users > 0 })
	})
	g.crash(first)
	for number := 7; number <= machines; number++ {
		g.join(number, "worker")
	}
	g.settle(5, controllers...)
	g.wantSpread()

	// One pair after the other changes its proxy from the founder to a node that stays.
	for i, p := range g.pairs {
		g.finishPair(p)
		g.startPair(p, g.Node([]string{"n2", "n3", "n7"}[i%3]).Service)
	}

	g.run("node replace n3 --yes")
	g.wantStopped("n3")
	g.crashAtStart(g.join(3, "controller"))
	g.ready(settleWithin)
	g.run("node resume n3 --yes")
	g.settle(5, "n1", "n2", "n4", "n5")

	g.remove("n9", g.Node("n9"))
	g.settle(5, "n1", "n2", "n4", "n5")
	g.run("controller transfer n5 --yes")
	g.remove("n4", g.Node("n5"))
	g.settle(5, "n1", "n2", "n3", "n5") // and a worker
	g.run("controller transfer n1 --yes")
	g.remove("n1")
	g.settle(5, "n2", "n3", "n5")
	g.remove("n8")
	g.settle(5)
	g.remove("n6")
	g.settle(3)
	g.remove("n5")
	g.settle(3)

	for _, p := range g.pairs {
		g.finishPair(p)
	}
}

// growingBed is a cluster whose nodes change, with sipp in place of the crowd.
type growingBed struct {
	*bed
	pairs   []*sippPair
	removed []*localcluster.Node
}

func startAlone(t *testing.T) *growingBed {
	g := &growingBed{bed: &bed{TB: t}}
	binary, err := e2e.Build() // two cores cannot run nine nodes with the race detector
	g.must(err)
	spec := clusterSpec(e2e.Dir(t), binary)
	spec.Nodes, spec.SIP = []localcluster.NodeSpec{nodeSpec(0)}, []string{fmt.Sprint("min_expires: ", pairExpires)}
	g.Cluster = e2e.Create(t, spec)
	t.Cleanup(func() {
		g.Nodes = append(g.Nodes, g.removed...) // so that their logs are searched too
		oneServer(t, g.Nodes)
		keepLogs(t, g.Nodes)
		g.must(g.Stop())
		g.clearAddresses()
	})
	g.clearAddresses()
	g.must(g.Start())
	g.ready(upWithin)
	for id := range machines {
		p := &sippPair{id: id}
		_, err := g.Nodes[0].Admin.ImportSubscribers(t.Context(), p.subscribers())
		g.must(err)
		g.startPair(p, g.Nodes[0].Service)
		g.pairs = append(g.pairs, p)
	}
	g.waitForCalls(g.pairs)
	return g
}

// clearAddresses removes all service addresses from the bed, which the tests share.
func (g *growingBed) clearAddresses() {
	for i := range machines {
		g.must(forgetServices(&localcluster.Node{NodeSpec: nodeSpec(i)}))
	}
}

// join joins and starts the node with that number, and does not wait for it.
func (g *growingBed) join(number int, role string) *localcluster.Node {
	g.Helper()
	spec := nodeSpec(number - 1)
	spec.Role = role
	e2e.Progress("    %s joins as %s", spec.Name, role)
	n, err := g.Add(spec)
	g.must(err)
	return n
}

// remove removes a node, and crashes the victims once the removal has begun.
func (g *growingBed) remove(name string, victims ...*localcluster.Node) {
	g.Helper()
	g.run("node remove " + name + " --yes --no-wait")
	for _, n := range victims {
		g.crash(n)
	}
	g.wantStopped(name)
}

// wantStopped waits until a node has stopped because its certificate is revoked.
func (g *growingBed) wantStopped(name string) {
	g.Helper()
	n := g.Node(name)
	eventually.NoError(g, settleWithin, func() error {
		if last := n.LogTail(1); n.Running() || !strings.Contains(last, "this node was removed from the cluster") {
			return fmt.Errorf("%s has not stopped as removed; its last line is %q", name, last)
		}
		return nil
	})
	g.must(g.Forget(name))
	g.removed = append(g.removed, n)
}

// crash kills a node, and starts it again when the others have taken its service address.
func (g *growingBed) crash(n *localcluster.Node) {
	g.Helper()
	e2e.Progress("    %s is killed", n.Name)
	g.must(kill(n))
	g.waitFor("the address of "+n.Name+" moves", func(s api.Status) bool {
		return !slices.ContainsFunc(s.Nodes, func(o api.Node) bool { return o.Name == n.Name && holdsOwnAddress(o) })
	})
	g.must(n.Start())
}

// crashAtStart kills a new node as soon as a leader has reached it, and starts it again.
func (g *growingBed) crashAtStart(n *localcluster.Node) {
	g.Helper()
	g.waitAt(n, "a leader is known", func(s api.Status) bool { return s.Leader != "" })
	e2e.Progress("    %s is killed", n.Name)
	g.must(kill(n))
	g.must(n.Start())
}

func holdsOwnAddress(n api.Node) bool { return n.Holder == "" || n.Holder == n.Name }

func failedOver(s api.Status, n api.Node) bool {
	return !holdsOwnAddress(n) || slices.ContainsFunc(s.Workers, func(w api.Worker) bool { return w.Node == n.Name && w.Serving != w.ID })
}

// settle gives back what has failed over. Then every node must see all users, all standbys
// in sync and so many voters, the named ones among them.
func (g *growingBed) settle(voters int, named ...string) {
	g.Helper()
	g.ready(settleWithin)
	g.waitForCalls(g.pairs)
	inSync := func(s api.Status) bool { return crowd.Whole(s.Workers) == nil }
	for _, n := range g.waitFor("all standbys are in sync", inSync).Nodes {
		if failedOver(g.waitFor("all standbys are in sync", inSync), n) {
			g.giveBack(n.Name)
		}
	}
	for _, at := range g.Nodes {
		g.waitAt(at, fmt.Sprintf("%d nodes serve, and %d vote, among them %v", len(g.Nodes), voters, named), func(s api.Status) bool {
			votes := 0
			for _, n := range s.Nodes {
				if n.Joining || n.Leaving || failedOver(s, n) || !n.Votes && slices.Contains(named, n.Name) {
					return false
				}
				if n.Votes {
					votes++
				}
			}
			return votes == voters && len(s.Nodes) == len(g.Nodes) && s.Users == 2*len(g.pairs) && inSync(s)
		})
	}
	g.waitForCalls(g.pairs)
	e2e.Progress("    %d nodes, %d voting", len(g.Nodes), voters)
}

// giveBack waits as the command advises while a resumed worker is not in sync.
func (g *growingBed) giveBack(name string) {
	g.Helper()
	eventually.NoError(g, settleWithin, func() error {
		err := g.command("node giveback " + name + " --yes")
		if err != nil && !strings.Contains(err.Error(), "wait until 'bellwether worker list' shows it in sync") {
			g.Fatal(err)
		}
		return err
	})
}

func (g *growingBed) wantSpread() {
	g.Helper()
	g.waitFor("the spread ends with users at every P- and S-CSCF", func(s api.Status) bool {
		return s.Spread == nil && !slices.ContainsFunc(s.Workers, func(w api.Worker) bool {
			return state.Kind(w.Kind).Is(state.Assigned) && w.Users == 0
		})
	})
}

func (g *growingBed) run(line string) {
	g.Helper()
	g.must(g.command(line))
}

// command runs a command on n2, which stays to the end.
func (g *growingBed) command(line string) error {
	e2e.Progress("    bellwether %s", line)
	ctx, cancel := context.WithTimeout(g.Context(), settleWithin)
	defer cancel()
	args := append(strings.Fields(line), "-c", g.Node("n2").ConfigFile())
	if out, err := exec.CommandContext(ctx, g.Spec.Binary, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", line, err, out)
	}
	return nil
}

func (g *growingBed) waitFor(what string, ok func(api.Status) bool) api.Status {
	g.Helper()
	return g.waitAt(g.Nodes[slices.IndexFunc(g.Nodes, (*localcluster.Node).Running)], what, ok)
}

func (g *growingBed) waitAt(n *localcluster.Node, what string, ok func(api.Status) bool) (s api.Status) {
	g.Helper()
	eventually.NoError(g, settleWithin, func() (err error) {
		if s, err = n.Admin.Status(g.Context()); err == nil && !ok(s) {
			err = fmt.Errorf("waiting until %s: %s has the status %+v", what, n.Name, s)
		}
		return err
	})
	return s
}
