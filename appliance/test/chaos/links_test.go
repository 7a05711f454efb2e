//go:build integration || soak

package chaos

import (
	"context"
	"fmt"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// cuts are all ways in which one link between nodes can be silent. One link
// comes after the other: what went round by a third node when a link is cut did
// so over the links that are cut next.
func (b *bed) cuts() (all []named) {
	links := [][2]int{{0, 1}, {1, 2}, {2, 0}}
	for _, l := range links {
		all = append(all, named{
			fmt.Sprintf("%s and %s are cut from each other", nodeName(l[0]), nodeName(l[1])),
			func() fault { return b.betweenNodes(l[0], l[1]) },
		})
	}
	for _, way := range [][2]int{{0, 1}, {1, 0}} {
		for _, l := range links {
			from, to := l[way[0]], l[way[1]]
			all = append(all, named{
				fmt.Sprintf("%s is not heard by %s", nodeName(from), nodeName(to)),
				func() fault { return b.oneWay(from, to) },
			})
		}
	}
	return all
}

// TestEachCutLink cuts each link, in each direction and in both, while all
// nodes are there: calls go on, and nothing is taken over. The links are cut one
// after the other.
//
//test:soak
func TestEachCutLink(t *testing.T) {
	b := start(t, small)
	cutOnly := func(f fault) fault { f.parts = f.parts[:1]; return f }
	b.cutEach(t, cutOnly)
	b.route(state.MethodTwo) // whose datagrams cannot go round
	b.within(t, "by method two", func() { b.suffer(cutOnly(b.oneWay(0, 1))) })
}

func (b *bed) cutEach(t *testing.T, judged func(fault) fault) {
	if err := b.whole(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, c := range b.cuts() {
		b.within(t, c.name, func() {
			began := time.Now()
			b.suffer(judged(c.make()))
			for _, what := range b.takenFor(began) {
				b.Errorf("nothing is gone, but %s", what)
			}
		})
	}
}

// takenFor lists what was taken over since a time from what was taken for dead.
// A disk that stalls, as those of test machines do, is another matter.
func (b *bed) takenFor(since time.Time) (out []string) {
	b.Helper()
	log, err := b.Nodes[0].Admin.Audit(b.Context(), since)
	if err != nil {
		b.Fatal(err)
	}
	for _, e := range log.Entries {
		if e.What == "takeover" && e.Reason == "silent" || e.What == "unserve" {
			out = append(out, fmt.Sprintf("%s of %s: %s", e.What, e.Target, e.Detail))
		}
	}
	nodes, err := b.Nodes[0].Admin.Nodes(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	for _, n := range nodes {
		if n.Holder != "" {
			out = append(out, fmt.Sprintf("%s holds the address of %s", n.Holder, n.Name))
		}
	}
	return out
}

// lead makes a node lead.
func (b *bed) lead(node string) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), upWithin)
	defer cancel()
	if err := b.whole(ctx); err != nil {
		b.Fatal(err)
	}
	q := api.PlanRequest{Kind: api.ControllerTransfer, Target: node}
	p, err := b.Nodes[0].Admin.Plan(ctx, q)
	if err != nil {
		b.Fatal(err)
	}
	if len(p.Steps) > 0 {
		if r, err := b.Nodes[0].Admin.RunPlan(ctx, api.PlanRun{Request: q, Basis: p.Basis}, nil); err != nil || r.Result != api.Done {
			b.Fatalf("node %s does not lead: %s %s, %v", node, r.Result, r.Error, err)
		}
	}
}

// flapping is a link that comes and goes faster than anybody can follow.
func (b *bed) flapping(i, j int) fault {
	f := b.betweenNodes(i, j)
	cut := f.parts[0].do
	f.name = fmt.Sprintf("%s and %s cut and mended again and again", nodeName(i), nodeName(j))
	f.parts = []part{{"", func(ctx context.Context) error {
		for range 6 {
			if err := cut(ctx); err != nil {
				return err
			}
			if err := wait(ctx, 350*time.Millisecond); err != nil {
				return err
			}
			if err := mend(ctx); err != nil {
				return err
			}
			if err := wait(ctx, 200*time.Millisecond); err != nil {
				return err
			}
		}
		return nil
	}}}
	return f
}
