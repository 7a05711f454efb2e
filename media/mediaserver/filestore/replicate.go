package filestore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"bellwether/media/mediaserver/kv"
)

const (
	// holderTimeout outlasts a lease, in which a dead holder is replaced.
	holderTimeout = 2 * time.Second
	// claimTimeout lets Adopt pass a silent holder before the guest repeats its query.
	claimTimeout = 500 * time.Millisecond
)

// replicate returns when each holder has stored or refused a file. It waits for one that is
// silent until that is no holder any more. A cluster needs only as many copies as its records
// have, once holderTimeout has passed, and View.Pair takes those that the holders do not.
func (s *Store) replicate(ctx context.Context, b kv.Blob, file []byte) (stored []string, refusal, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began, sent := time.Now(), sends{}
	send := func(node string) error { return s.node.send(ctx, node, b, file) }
	err = retry(ctx, func(ctx context.Context) error {
		holders, err := s.holders(ctx, b)
		if err != nil {
			return err
		}
		stored, refusal, err = sent.to(holders, send)
		pair := s.host.View().Pair
		if pair == nil || err != nil && time.Since(began) < holderTimeout {
			return err
		}
		if refusal = cmp.Or(refusal, err); len(stored) < len(pair) {
			var more []string
			more, _, err = sent.to(pair, send)
			stored = union(stored, more)
		}
		if len(stored) >= len(pair) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	return stored, refusal, nil
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// sends has the answers to a file by node, each channel of capacity 1.
type sends map[string]chan error

// to sends to the nodes that have no answer coming, and waits a little. err names one that is silent.
func (answers sends) to(nodes []string, send func(node string) error) (stored []string, refusal, err error) {
	for _, node := range nodes {
		if answers[node] == nil {
			answer := make(chan error, 1)
			answers[node] = answer
			go func() { answer <- send(node) }()
		}
	}
	for _, node := range nodes {
		select {
		case answer := <-answers[node]:
			if answers[node] <- answer; answer == nil {
				stored = append(stored, node)
			} else if refused(answer) {
				refusal = cmp.Or(refusal, answer)
			} else {
				delete(answers, node)
				err = answer
			}
		case <-time.After(retryEvery):
			err = cmp.Or(err, fmt.Errorf("node %s has not confirmed the audio file", node))
		}
	}
	return stored, refusal, err
}

// claimants returns those of some nodes that say within claimTimeout that they have a file.
func (s *Store) claimants(ctx context.Context, nodes []string, b kv.Blob) []string {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	have := make([]string, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			if r, err := s.node.ask(ctx, node, about(claimOp, b)); err == nil && len(r.Lacking) == 0 {
				have[i] = node
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(have, func(node string) bool { return node == "" })
}
