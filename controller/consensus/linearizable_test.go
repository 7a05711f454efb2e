package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"bellwether/controller/state"
	"bellwether/packaging/soak"
)

// asked is an operation on the assignment of one user.
type asked struct {
	user   string
	assign bool          // else unassign
	group  state.GroupID // hint, or what is unassigned; one that is no group only reads
}

// told is its outcome.
type told struct {
	group   state.GroupID
	n       int
	unknown bool
}

// table is what an assignment should be: each user by itself, in a group or, 0,
// in none.
var table = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byUser := map[string][]porcupine.Operation{}
		for _, op := range history {
			u := op.Input.(asked).user
			byUser[u] = append(byUser[u], op)
		}
		var out [][]porcupine.Operation
		for _, ops := range byUser {
			out = append(out, ops)
		}
		return out
	},
	Init: func() any { return state.GroupID(0) },
	Step: func(st, input, output any) (bool, any) {
		now, in, out := st.(state.GroupID), input.(asked), output.(told)
		want := told{group: now}
		next := now
		switch {
		case in.assign && now == 0:
			next, want = in.group, told{group: in.group, n: 1}
		case !in.assign && now == in.group:
			next, want = 0, told{group: now, n: 1}
		}
		return out.unknown || out == want, next
	},
	DescribeOperation: func(in, out any) string { return fmt.Sprintf("%+v -> %+v", in, out) },
}

// partition is who cannot reach whom.
type partition struct {
	mu  sync.Mutex
	off map[string]bool // "from>to"
}

func (p *partition) cut(from string) func(to string) bool {
	return func(to string) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.off[from+">"+to]
	}
}

func (p *partition) set(pairs ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.off = map[string]bool{}
	for _, pair := range pairs {
		p.off[pair] = true
	}
}

// partitions are cuts of every sort: a member alone, one way only, between two.
var partitions = []string{
	"", "n1>n2 n2>n1 n1>n3 n3>n1", "n2>n1 n1>n2 n2>n3 n3>n2", "n3>n1 n1>n3 n3>n2 n2>n3",
	"n1>n2 n2>n1", "n2>n3", "n3>n1 n2>n1", "n1>n3 n1>n2",
}

// Whatever is cut, the assignments are as if one machine kept them: what was
// acknowledged holds, and what was not took effect once or never.
func TestAssignmentsAreLinearizableUnderPartitions(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var net partition
		seed := soak.Seed(t)
		c := newCluster(t, 3, func(cfg *Config) { cfg.electionTimeout, cfg.cut = electionTimeout, net.cut(cfg.Node) })
		groups := c.populate(3)
		ctx, cancel := context.WithCancel(c.ctx())
		defer cancel()
		var mu sync.Mutex
		var history []porcupine.Operation
		began := time.Now()
		var wg sync.WaitGroup
		for client := range 6 {
			m := c.running[fmt.Sprint("n", client%3+1)]
			rnd := rand.New(rand.NewPCG(seed, uint64(client)))
			wg.Go(func() {
				for ctx.Err() == nil {
					in := asked{user: fmt.Sprint("u", rnd.IntN(8)), assign: rnd.IntN(2) == 0, group: groups[rnd.IntN(len(groups))]}
					cmd := state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: in.user, Hint: in.group}}
					if !in.assign {
						if rnd.IntN(3) == 0 {
							in.group = 9999
						}
						cmd = state.Command{Unassign: &state.Unassign{Kind: state.SCSCF, User: in.user, Group: in.group}}
					}
					op := porcupine.Operation{ClientId: client, Input: in, Call: int64(time.Since(began))}
					octx, ocancel := context.WithTimeout(c.ctx(), 700*time.Millisecond)
					r, err := m.Propose(octx, cmd)
					ocancel()
					out := told{group: r.Group, n: r.N}
					op.Return = int64(time.Since(began))
					if err != nil {
						if refusal := new(state.Error); errors.As(err, &refusal) {
							t.Errorf("%+v is refused: %v", in, err)
						}
						out, op.Return = told{unknown: true}, int64(time.Hour)
					}
					op.Output = out
					mu.Lock()
					history = append(history, op)
					mu.Unlock()
				}
			})
		}
		rnd := rand.New(rand.NewPCG(seed, 99))
		for ctx.Err() == nil && time.Since(began) < 4*time.Second {
			net.set(strings.Fields(partitions[rnd.IntN(len(partitions))])...)
			select {
			case <-ctx.Done():
			case <-time.After(200*time.Millisecond + time.Duration(rnd.Int64N(int64(500*time.Millisecond)))):
			}
		}
		cancel()
		net.set()
		wg.Wait()
		unknown := 0
		for i := range history {
			if history[i].Output.(told).unknown {
				unknown++
				history[i].ClientId = 1000 + i // who did not hear of it goes on with something else
			}
		}
		t.Logf("%d operations, the outcome of %d unknown", len(history), unknown)
		if len(history)-unknown < 100 {
			t.Errorf("only %d operations ended", len(history)-unknown)
		}
		if result := porcupine.CheckOperationsTimeout(table, history, soak.Timeout(30*time.Second)); result != porcupine.Ok {
			t.Errorf("seed %d: the history is %v", seed, result)
		}
		// All copies are the same in the end.
		want := c.propose(c.leader(), state.Command{Set: &state.Set{Name: "end", Value: "yes"}})
		var first []byte
		for _, m := range c.running {
			s := c.await(m, func(s *state.State) bool { return s.Index() >= want.Index })
			if s.Index() != want.Index {
				continue // the watchdog's entries went on
			}
			if b := encoded(t, s); first == nil {
				first = b
			} else if string(first) != string(b) {
				t.Errorf("%s has another state", m.cfg.Node)
			}
		}
	})
}
