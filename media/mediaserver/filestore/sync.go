package filestore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/media/mediaserver/kv"
)

// After a change the pauses between syncs double, since a ring's records arrive bit by bit.
const (
	syncAtLeast = time.Second
	syncAtMost  = 10 * time.Minute
	syncRetry   = 30 * time.Second // at most, while a holder lacks a file
	pollEvery   = 10 * time.Second // the holders' generations
	claimPage   = 1500             // files in a request
)

// survey is what a sync has found.
type survey struct {
	view        View
	shortfalls  int               // of the Store, at its start
	generations map[string]uint64 // by holder
	chunked     int               // blobs that wait for the migration

	copies, uncopied, missing int
	lost                      map[kv.Blob]bool
	err                       error
}

func (s *Store) publish(found survey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = found
}

func (s *Store) keepSyncing(ctx context.Context) {
	var last survey
	var synced, polled time.Time
	for pause := syncAtLeast; ; {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(syncAtLeast):
		}
		view := s.host.View()
		if !view.Active {
			continue
		}
		s.mu.Lock()
		shortfalls := s.shortfalls
		s.mu.Unlock()
		poll := time.Since(polled) >= pollEvery
		if poll {
			polled = time.Now()
		}
		switch {
		case !view.equal(last.view) || shortfalls != last.shortfalls || s.outdated(ctx, last, poll):
			pause = syncAtLeast
		case time.Since(synced) < pause:
			continue
		}
		found := s.sync(ctx, survey{view: view, shortfalls: shortfalls}, last)
		if ctx.Err() != nil {
			return
		}
		s.publish(found)
		s.react(last, found)
		if last, synced, pause = found, time.Now(), min(2*pause, syncAtMost); found.uncopied+found.missing+len(found.lost) > 0 || found.err != nil {
			pause = min(pause, syncRetry)
		}
	}
}

// outdated reports whether this node, or with poll any holder, has lost a file since a sync.
func (s *Store) outdated(ctx context.Context, last survey, poll bool) bool {
	for node, generation := range last.generations {
		if poll || node == s.node.cfg.Self {
			if r, err := s.node.ask(ctx, node, about(claimOp)); err != nil || r.Generation != generation {
				return true
			}
		}
	}
	return false
}

func (s *Store) react(last, found survey) {
	if refused(found.err) && !refused(last.err) {
		s.node.cfg.Log.Warn("audio files are not copied; retrying", "files", found.uncopied, "err", found.err)
	}
	first, changed := last.generations == nil, !found.view.equal(last.view)
	if first || changed && found.chunked > 0 || found.chunked > last.chunked || len(found.lost) > len(last.lost) {
		signal(s.auditDue)
	}
}

// round is the state of one sync.
type round struct {
	*Store
	survey
	lacking  map[kv.Blob][]string // the holders that lack a file
	silent   map[string]error     // the nodes that have not answered
	refusing map[string]error
	wasLost  map[kv.Blob]bool
}

// sync brings the files of this node's entries to their holders, and deletes the others there.
func (s *Store) sync(ctx context.Context, found, last survey) survey {
	r := round{Store: s, survey: found, lacking: map[kv.Blob][]string{}, silent: map[string]error{}, refusing: map[string]error{}, wasLost: last.lost}
	r.generations, r.lost, r.copies = map[string]uint64{}, map[kv.Blob]bool{}, r.view.Copies
	r.compare(ctx)
	if pending := len(r.lacking) - last.missing - len(last.lost); pending > 0 {
		copying := r.survey
		copying.uncopied, copying.missing, copying.lost, copying.err = pending, last.missing, last.lost, last.err
		for b, nodes := range r.lacking {
			if !last.lost[b] {
				copying.copies = max(1, min(copying.copies, r.view.Copies-len(nodes)))
			}
		}
		s.publish(copying)
	}
	for b, nodes := range r.lacking {
		began := time.Now()
		if r.repair(ctx, b, nodes); !pace(ctx, began) {
			break
		}
	}
	return r.survey
}

// compare tells each holder what to keep and what to delete, and notes what it lacks.
func (r *round) compare(ctx context.Context) {
	entries, chunked := r.owned()
	r.chunked = len(chunked)
	r.recount(entries)
	r.markOrphans(entries)
	keep, drop := map[string][]kv.Blob{r.node.cfg.Self: nil}, map[string][]kv.Blob{}
	for _, node := range r.view.Nodes {
		keep[node] = nil
	}
	for b, e := range entries {
		holders, _, err := r.host.Holders(keyOf(b))
		if err != nil { // the key has just moved
			r.uncopied++
		}
		for _, node := range holders {
			if e.Deleted {
				drop[node] = append(drop[node], b)
			} else {
				keep[node] = append(keep[node], b)
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(keep)) {
		if answer, ok := r.ask(ctx, node, about(claimOp)); ok {
			r.generations[node] = answer.Generation
		}
		for page := range slices.Chunk(keep[node], claimPage) {
			if answer, ok := r.ask(ctx, node, about(claimOp, page...)); ok {
				page = answer.Lacking
			}
			for _, b := range page {
				r.lacking[b] = append(r.lacking[b], node)
			}
		}
	}
	for node, blobs := range drop {
		for page := range slices.Chunk(blobs, claimPage) {
			r.ask(ctx, node, about(sweepOp, page...))
		}
	}
}

// markOrphans keeps the files that a restore has left without an entry from counting against the limit.
func (r *round) markOrphans(entries map[kv.Blob]entry) {
	for _, b := range r.node.dir.list(func(_ kv.Blob, f fileState) bool { return f.checked == 0 }) {
		_, entered := entries[b]
		if _, _, err := r.host.Holders(keyOf(b)); err == nil && !entered {
			r.node.dir.checked(b, false)
		}
	}
}

func (r *round) ask(ctx context.Context, node string, q request) (answer reply, ok bool) {
	if r.silent[node] != nil {
		return answer, false
	}
	answer, err := r.node.ask(ctx, node, q)
	if err != nil {
		r.silent[node], r.err = err, cmp.Or(r.err, err)
	}
	return answer, err == nil
}

// repair copies a file to the holders that lack it, and counts what it cannot.
func (r *round) repair(ctx context.Context, b kv.Blob, lacking []string) {
	holders, _, err := r.host.Holders(keyOf(b))
	takers := slices.DeleteFunc(slices.Clone(lacking), func(node string) bool {
		return r.silent[node] != nil || r.refusing[node] != nil || !slices.Contains(holders, node)
	})
	short := len(lacking)
	if err == nil && (len(takers) > 0 || short >= len(holders)) {
		file := r.node.find(ctx, r.sources(holders, r.view), b, r.silent)
		switch e, found, err := r.entry(ctx, b); {
		case err == nil && (!found || e.Deleted || file == nil && e.Unreferenced != 0):
			return
		case file == nil && !r.wasLost[b] && (err != nil || r.view.Partial || len(r.silent) > 0):
			r.missing++
			return
		case file == nil:
			r.lost[b] = true
			return
		}
		for _, node := range takers {
			if err := r.node.send(ctx, node, b, file); err != nil {
				r.refusing[node], r.err = err, cmp.Or(r.err, err)
			} else {
				short--
			}
		}
	}
	if short > 0 {
		r.uncopied++
		r.copies = min(r.copies, max(1, len(holders)-short))
	}
}

// sources returns the nodes that may have a file, the likeliest first.
func (s *Store) sources(holders []string, view View) []string {
	return slices.Concat([]string{s.node.cfg.Self}, holders, view.Peers)
}
