package filestore

import (
	"context"
	"slices"
	"time"
)

const (
	verifyWait  = 2 * time.Second // suffices for a small store
	verifiedFor = time.Hour
)

// verification is the last pass in which the holders have read all their files.
type verification struct {
	running bool
	nodes   []string
	ended   time.Time // zero if it has failed
}

// Verified reports whether the nodes of a cluster have lately read all their files, and replaced the
// damaged ones. If not, it begins such a pass, which lasts at most as long as ctx, and waits briefly.
func (s *Store) Verified(ctx context.Context) bool {
	view := s.host.View()
	s.mu.Lock()
	last := s.verified
	valid := slices.Equal(last.nodes, view.Nodes) && time.Since(last.ended) < verifiedFor
	s.verified.running = last.running || !valid
	synced := s.last
	s.mu.Unlock()
	if valid { // unless a holder has lost files since, as with its disk
		return !s.outdated(ctx, synced, true) && (synced.uncopied == 0 || refused(synced.err))
	}
	if last.running {
		return false
	}
	done := make(chan bool, 1)
	go func() {
		pass, err := verification{nodes: view.Nodes}, s.verify(ctx, view)
		if err == nil {
			pass.ended = time.Now()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.verified = pass
		done <- err == nil
	}()
	select {
	case ok := <-done:
		return ok
	case <-time.After(verifyWait):
		return false
	}
}

// verify leaves a file that no node has to the next sync, which reports it.
func (s *Store) verify(ctx context.Context, view View) error {
	entries, _ := s.owned()
	silent := map[string]error{}
	for b, e := range entries {
		if e.Deleted {
			continue
		}
		began := time.Now()
		holders, _, err := s.host.Holders(keyOf(b))
		if err != nil {
			return err
		}
		copies := len(holders)
		for _, node := range holders {
			r, err := s.node.ask(ctx, node, about(verifyOp, b))
			if len(r.Lacking) > 0 {
				if file := s.node.find(ctx, s.sources(holders, view), b, silent); file != nil {
					err = s.node.send(ctx, node, b, file)
				}
			}
			if refused(err) && copies > 2 { // one full disk does not hold up the removal of other nodes
				copies--
			} else if err != nil {
				return err
			}
		}
		if !pace(ctx, began) {
			break
		}
	}
	return ctx.Err()
}
