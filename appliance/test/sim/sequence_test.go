//go:build !race || soak

package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// sequence is what an operator does to a cluster, and what happens to it meanwhile. As a script
// it is "witness: join n4, lose n1, remove n2". A step that has become impossible is left out.
type sequence struct {
	shape string
	steps []sequenceStep
}

type sequenceStep struct {
	verb
	node string
}

// verb is an action of the operator, or a fault. A fault lasts until the next "repair".
type verb struct {
	name   string
	weight int
	run    func(*operation, *node)
}

// The verbs that the drawing or the script has to know.
const (
	joinVerb    = "join"
	removeVerb  = "remove"
	recoverVerb = "recover"
)

var verbs = []verb{
	{joinVerb, 5, nil}, // its node has no machine yet
	{removeVerb, 5, func(o *operation, n *node) { o.remove(n, false) }},
	{removeVerb + "-by-force", 2, func(o *operation, n *node) { o.remove(n, true) }},
	{"replace", 3, (*operation).replace},
	{"drain", 2, (*operation).drain},
	{"back-up", 1, (*operation).backUp},
	{"restore", 2, (*operation).restore},
	{"upgrade", 2, (*operation).upgrade},
	{recoverVerb, 2, (*operation).recover},
	{"repair", 4, func(o *operation, _ *node) { o.repair() }},

	{"power-off", 3, (*operation).cutPower},
	{"reboot", 1, (*operation).reboot},
	{"isolate", 1, (*operation).isolate},
	{"snapshot", 1, func(o *operation, n *node) { o.snapshots[n] = n.snapshot() }},
	{"go-back", 4, (*operation).goBack},
	{"wipe", 3, (*operation).wipe},
	{"lose", 4, (*operation).lose},
	{"clone", 1, func(o *operation, n *node) { o.clone(n, false) }},
	{"clone-elsewhere", 1, func(o *operation, n *node) { o.clone(n, true) }},
	{"block-port", 2, (*operation).blockPort},
	{"lose-route", 2, atServer(lostRoute(address(providerHost)))},
	{"lose-packets", 2, (*operation).losePackets},
	{"hang-front", 1, func(o *operation, n *node) { o.suffer(n, frozen(front)) }},
	{"hang-worker", 1, atServer(frozen(worker))},
}

// sequenceShapes has the number of machines with which each shape begins.
var sequenceShapes = map[string]int{"lone": 1, "two": 2, "witness": 3, "three": 3}

const (
	stepsEach    = 6
	mostMachines = 4
)

// drawSequence depends only on the seed, so it supposes that each join and removal succeeds.
func drawSequence(seed uint64) sequence {
	random := rand.New(rand.NewPCG(seed, 2))
	s := sequence{shape: []string{"lone", "two", "witness", "three"}[random.IntN(4)]}
	members := []string{"n1", "n2", "n3"}[:sequenceShapes[s.shape]]
	var urn []verb
	for _, v := range verbs { // with half of them, those few meet each other more often
		if v.name == recoverVerb || random.IntN(2) == 0 {
			urn = append(urn, slices.Repeat([]verb{v}, v.weight)...)
		}
	}
	for len(s.steps) < stepsEach {
		step := sequenceStep{urn[random.IntN(len(urn))], members[random.IntN(len(members))]}
		if len(s.steps) == 0 && random.IntN(2) == 0 {
			step.verb = verbs[0] // a cluster that has grown has more ways to shrink
		}
		joins, leaves := step.name == joinVerb, strings.HasPrefix(step.name, removeVerb)
		switch {
		case joins && len(members) == mostMachines, leaves && len(members) == 1:
			continue
		case joins:
			step.node = firstUnused(members)
			members = append(members, step.node)
		case leaves:
			members = slices.DeleteFunc(members, func(name string) bool { return name == step.node })
		}
		s.steps = append(s.steps, step)
	}
	return s
}

func firstUnused(members []string) string {
	for i := 1; ; i++ {
		if name := fmt.Sprint("n", i); !slices.Contains(members, name) {
			return name
		}
	}
}

func (s sequenceStep) String() string { return s.name + " " + s.node }

func (s sequence) String() string {
	var steps []string
	for _, step := range s.steps {
		steps = append(steps, step.String())
	}
	return s.shape + ": " + strings.Join(steps, ", ")
}

func parseSequence(script string) (s sequence, err error) {
	shape, steps, _ := strings.Cut(script, ": ")
	if s.shape = shape; sequenceShapes[shape] == 0 {
		return s, fmt.Errorf("parse a sequence: %q is no shape", shape)
	}
	for text := range strings.SplitSeq(steps, ", ") {
		name, node, _ := strings.Cut(text, " ")
		i := slices.IndexFunc(verbs, func(v verb) bool { return v.name == name })
		if i < 0 || len(node) != len("n1") {
			return s, fmt.Errorf("parse a sequence: %q is no step", text)
		}
		s.steps = append(s.steps, sequenceStep{verbs[i], node})
	}
	return s, nil
}
