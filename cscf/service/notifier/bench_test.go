package notifier

import (
	"fmt"
	"testing"

	"bellwether/cscf/role"
)

// Neither benchmark's time may grow with its size.
var benchmarkSizes = []int{1000, maxSubscriptions - 1}

// BenchmarkOneMoreWatcher measures the admission of a subscription to a user with many watchers.
func BenchmarkOneMoreWatcher(b *testing.B) {
	watcher := func(i int) *subscription {
		return &subscription{key: fmt.Sprint(i), Watcher: Watcher{IMPI: fmt.Sprint(i)}, Topic: Topic{DialogEvent, "sip:bob@x"}}
	}
	for _, size := range benchmarkSizes {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			n := New(twoGroups(b))
			for i := range size {
				n.add(watcher(i))
			}
			for s := watcher(size); b.Loop(); {
				n.makeRoom(s)
			}
		})
	}
}

// BenchmarkPollAfterOneChange measures the answer of a group in which many users are watched.
func BenchmarkPollAfterOneChange(b *testing.B) {
	for _, size := range benchmarkSizes {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			cfg := twoGroups(b)
			cfg.Users = ownSubscribers{cfg.Users}
			n, q := New(cfg), request{From: 2}
			defer n.Stop()
			poll := func() {
				if _, err := role.AskOnce(b.Context(), n.Queries().Respond, Query, q); err != nil {
					b.Fatal(err)
				}
				q.Seq, q.Add = q.Seq+1, nil
			}
			for i := range size {
				q.Add = append(q.Add, Topic{DialogEvent, fmt.Sprint(i)})
			}
			for range size/maxBatch + 1 {
				poll()
			}
			for b.Loop() {
				n.Changed("0")
				poll()
			}
		})
	}
}

// ownSubscribers gives each identity a subscriber of the same name.
type ownSubscribers struct{ Users }

func (ownSubscribers) IMPI(identity string) string { return identity }
