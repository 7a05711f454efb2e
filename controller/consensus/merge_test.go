package consensus

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
)

func TestABarrierHandsOutEachBatchOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b barrier[int]
		var wg sync.WaitGroup
		taken, began := make(chan string, 5), time.Now()
		for i := range 5 {
			wg.Go(func() {
				if all := b.await(i, 3); all != nil {
					taken <- fmt.Sprint(all, time.Since(began))
				}
			})
			time.Sleep(time.Millisecond)
		}
		wg.Wait()
		if got, want := <-taken+", "+<-taken, "[0 1 2] 2ms, [3 4] 7ms"; got != want || len(taken) > 0 {
			t.Errorf("%s and %d more, want %s", got, len(taken), want)
		}
	})
}

func assignments(n int, group state.GroupID) (cmds []state.Command) {
	for i := range n {
		user := fmt.Sprintf("u%d-%d@d", group, i)
		cmds = append(cmds, state.Command{RequestID: user, Assign: &state.Assign{Kind: state.SCSCF, User: user, Hint: group}})
	}
	return cmds
}

func TestOnlyTheAssignmentsOfABusyClusterWaitToBeMerged(t *testing.T) {
	for _, tt := range []struct {
		name          string
		cmds          []state.Command
		size, members int
		want          bool
	}{
		{"two registrations", assignments(4, 1), 300, 3, true},
		{"a lone registration", assignments(2, 1), 150, 3, false},
		{"a lone node", assignments(4, 1), 300, 1, false},
		{"a failover", append(assignments(4, 1), state.Command{Takeover: new(state.Takeover)}), 400, 3, false},
		{"too many commands", assignments(state.MaxBatch/3+1, 1), 30000, 3, false},
		{"too many bytes", assignments(4, 1), state.MaxBatchSize/3 + 1, 3, false},
	} {
		if got := mergeable(make([]byte, tt.size), tt.cmds, tt.members); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}

func TestMergedBatchesShareAnEntryAndGetTheirOwnResults(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		groups := c.populate(3)
		var all []*mergedBatch
		for i, g := range groups {
			data, err := state.EncodeBatch(assignments(3+i, g))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, &mergedBatch{data: data, commands: 3 + i, done: make(chan struct{})})
		}
		c.leader().commitMerged(c.ctx(), all)
		for i, b := range all {
			<-b.done
			want := slices.Repeat([]state.Result{{Index: all[0].reply.Index, Group: groups[i], N: 1}}, 3+i)
			if b.err != nil || !slices.Equal(b.reply.Results, want) {
				t.Errorf("batch %d: %v, %v, want %v", i, b.reply.Results, b.err, want)
			}
		}
	})
}
