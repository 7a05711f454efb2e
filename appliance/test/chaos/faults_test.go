//go:build integration || soak

package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"bellwether/appliance/lab/localcluster"
)

// freeze is how long a process stays frozen. So does its supervisor, which would restart it.
const freeze = 5 * time.Second

// fault is something that happens to a cluster. Its parts run one after the
// other, each judged by itself while the next one has not happened.
type fault struct {
	kind  string // such as "node killed"; the name also says which
	name  string
	parts []part
	heal  func(ctx context.Context) error // undoes what does not end by itself; may be nil
}

type part struct {
	name string
	do   func(ctx context.Context) error
}

// one is a fault of one part.
func one(kind, name string, do, heal func(ctx context.Context) error) fault {
	return fault{kind: kind, name: name, parts: []part{{"", do}}, heal: heal}
}

// signal sends a signal to each process.
func signal(pids []int, how syscall.Signal) error {
	var errs []error
	for _, pid := range pids {
		errs = append(errs, syscall.Kill(pid, how))
	}
	if len(pids) == 0 {
		errs = append(errs, errors.New("no such process"))
	}
	return errors.Join(errs...)
}

// killProcess kills a node's process of a kind, which the supervisor starts again.
func (b *bed) killProcess(i int, kind string) fault {
	n := b.Nodes[i]
	return one(kind+" process killed", fmt.Sprintf("%s process of %s killed", kind, n.Name), func(context.Context) error {
		return signal(n.Processes(kind), syscall.SIGKILL)
	}, nil)
}

// killNode ends every process of a node at once; it is started again afterwards.
func (b *bed) killNode(i int) fault {
	n := b.Nodes[i]
	return one("node killed", "node "+n.Name+" killed", func(ctx context.Context) error { return kill(n) },
		func(ctx context.Context) error { return n.Start() })
}

// kill is a power cut: every process of the node is gone, and so are the
// addresses that it had besides its own.
func kill(n *localcluster.Node) error {
	pids := n.Processes("")
	n.Kill()
	for _, pid := range pids {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return err
		}
	}
	return forgetServices(n)
}

// leader is the number of the node that leads, that of the first one if nobody
// does.
func (b *bed) leader() int {
	leader := b.Leader(b.Context())
	return max(0, slices.IndexFunc(b.Nodes, func(n *localcluster.Node) bool { return n.Name == leader }))
}

// busiest is the node that serves most groups. One that has just failed serves none,
// so nothing would be lost with it.
func (b *bed) busiest() int {
	workers, err := b.Nodes[0].Admin.Workers(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	groups := make([]int, nodes)
	for i, n := range b.Nodes {
		for _, w := range workers {
			if slices.Contains(n.Workers, w.Serving) {
				groups[i]++
			}
		}
	}
	return slices.Index(groups, slices.Max(groups))
}

// follower is a node that does not lead.
func (b *bed) follower() int { return (b.leader() + 1) % nodes }

// killLeader kills the node that leads.
func (b *bed) killLeader() fault {
	f := b.killNode(b.leader())
	f.kind, f.name = "leader killed", f.name+", the leader"
	return f
}

// freezeProcesses stops a node's processes of a kind, "" for all but the
// supervisor, and lets them go on after a time, in the midst of what has gone
// on without them.
func (b *bed) freezeProcesses(i int, kind string) fault {
	n := b.Nodes[i]
	var pids []int
	var since time.Time
	what := kind + " process"
	if kind == "" {
		what = "all processes"
	}
	thaw := func(ctx context.Context) error {
		if err := wait(ctx, time.Until(since.Add(freeze))); err != nil {
			return err
		}
		return signal(pids, syscall.SIGCONT)
	}
	return fault{
		kind: what,
		name: what + " of " + n.Name,
		parts: []part{
			{"frozen", func(context.Context) error {
				pids, since = n.Processes(kind), time.Now()
				err := errors.Join(syscall.Kill(n.PID(), syscall.SIGSTOP), signal(pids, syscall.SIGSTOP))
				pids = append(pids, n.PID())
				return err
			}},
			{"thawed", thaw},
		},
		heal: func(context.Context) error {
			_ = signal(pids, syscall.SIGCONT) // where a part failed; else they run
			return nil
		},
	}
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// drop loses every packet from a bridge port to another one: a node's name, or
// "phones".
func drop(from, to string) error {
	for _, line := range []string{
		"nft add table bridge chaos",
		"nft add chain bridge chaos forward { type filter hook forward priority 0 ; }",
		fmt.Sprintf("nft add rule bridge chaos forward iifname %s oifname %s drop", from, to),
	} {
		if err := within("bridge", line); err != nil {
			return err
		}
	}
	return nil
}

// mend lets every packet through again.
func mend(context.Context) error {
	return errors.Join(within("bridge", "nft add table bridge chaos"), within("bridge", "nft delete table bridge chaos"))
}

// cut cuts links between bridge ports: each from the first to the second.
func cut(kind, name string, links ...[2]string) fault {
	return fault{
		kind: kind,
		name: name,
		parts: []part{
			{"cut", func(context.Context) error {
				for _, l := range links {
					if err := drop(l[0], l[1]); err != nil {
						return errors.Join(err, mend(nil))
					}
				}
				return nil
			}},
			{"mended", mend},
		},
		heal: mend,
	}
}

// alone cuts a node from the other nodes, but not from the phones.
func (b *bed) alone(i int) fault {
	var links [][2]string
	for j := range b.Nodes {
		if j != i {
			links = append(links, [2]string{nodeName(i), nodeName(j)}, [2]string{nodeName(j), nodeName(i)})
		}
	}
	return cut("node from the others", nodeName(i)+" cut from the nodes", links...)
}

// unplugged cuts a node from everything.
func (b *bed) unplugged(i int) fault {
	var links [][2]string
	for _, other := range b.ports() {
		if other != nodeName(i) {
			links = append(links, [2]string{nodeName(i), other}, [2]string{other, nodeName(i)})
		}
	}
	return cut("node from everything", nodeName(i)+" cut from everything", links...)
}

// ports are those of the bridge.
func (b *bed) ports() []string {
	all := []string{"phones"}
	for _, n := range b.Nodes {
		all = append(all, n.Name)
	}
	return all
}

func (b *bed) betweenNodes(i, j int) fault {
	return cut("two nodes", fmt.Sprintf("%s and %s cut from each other", nodeName(i), nodeName(j)),
		[2]string{nodeName(i), nodeName(j)}, [2]string{nodeName(j), nodeName(i)})
}

func (b *bed) oneWay(i, j int) fault {
	return cut("one direction", fmt.Sprintf("%s does not reach %s", nodeName(i), nodeName(j)), [2]string{nodeName(i), nodeName(j)})
}

// restartAll is a power cut of the whole cluster.
func (b *bed) restartAll() fault {
	return one("all nodes killed", "all nodes killed and started again", func(context.Context) error {
		for _, n := range b.Nodes {
			if err := kill(n); err != nil {
				return err
			}
		}
		return b.Start()
	}, nil)
}

// inTurn kills the worker process of one node, and that of another one as soon
// as the cluster serves again.
func (b *bed) inTurn(i, j int, settled bool) fault {
	first, second := b.Nodes[i], b.Nodes[j]
	kill := func(n *localcluster.Node) func(context.Context) error {
		return func(context.Context) error { return signal(n.Processes("worker"), syscall.SIGKILL) }
	}
	return fault{
		kind: "two worker processes killed",
		name: fmt.Sprintf("worker processes of %s, then of %s killed", first.Name, second.Name),
		parts: []part{{"first", kill(first)}, {"second", func(ctx context.Context) error {
			if settled {
				if err := b.whole(ctx); err != nil {
					return err
				}
			}
			return kill(second)(ctx)
		}}},
	}
}
