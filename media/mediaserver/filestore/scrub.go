package filestore

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"bellwether/media/mediaserver/kv"
)

const (
	scrubEvery  = time.Minute
	scrubPeriod = 24 * time.Hour // in which every file is read
	// strayAfter is how long no owner has claimed a file before the node asks about it.
	strayAfter = 5 * syncAtMost / 2
	// releaseAfter is how long after a migration, or after loading or receiving bulkBytes, memory is
	// returned to the system. A quiet process would keep it for minutes.
	releaseAfter = 5 * time.Second
	bulkBytes    = 128 << 20
)

// Run finds damaged and deleted files, which their owners then replace, and removes those that
// do not belong here. It returns when ctx has ended.
func (n *Node) Run(ctx context.Context) {
	tick := time.NewTicker(scrubEvery)
	defer tick.Stop()
	var unread []kv.Blob
	var release <-chan time.Time
	if _, bytes, _ := n.dir.totals(); bytes > bulkBytes {
		signal(n.bulk)
	}
	for failing := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-n.bulk:
			release = time.After(releaseAfter)
		case <-release:
			n.received.Store(0)
			debug.FreeOSMemory()
		case <-tick.C:
			err := n.dir.rescan()
			if err != nil && !failing {
				n.cfg.Log.Error("list the audio files", "err", err)
			}
			failing = err != nil
			unread = n.scrub(unread)
			n.sweepStrays(ctx)
		}
	}
}

// scrub reads the next files of a round, and returns the rest.
func (n *Node) scrub(unread []kv.Blob) []kv.Blob {
	if len(unread) == 0 {
		unread = n.dir.list(nil)
	}
	files, _, _ := n.dir.totals()
	count := min(len(unread), 1+files/int(scrubPeriod/scrubEvery))
	for _, b := range unread[:count] {
		n.load(b)
	}
	return unread[count:]
}

// sweepStrays asks the owners about the files that they have not claimed.
func (n *Node) sweepStrays(ctx context.Context) {
	now := n.dir.now()
	for _, b := range n.dir.list(func(_ kv.Blob, f fileState) bool { return now-f.checked > strayAfter }) {
		began := time.Now()
		l, err := n.locate(ctx, b)
		if err != nil {
			return
		}
		switch orphan := n.dir.checked(b, l.HasEntry); {
		case l.Deleted, orphan > grace && l.Settled:
			n.dir.remove(b, fresh)
		case l.HasEntry && !slices.Contains(l.Holders, n.cfg.Self):
			if n.spread(ctx, l.Holders, b) == nil && l.Settled && len(l.Holders) > 1 && !n.keeps(b) {
				n.dir.remove(b, fresh)
			}
		}
		if !pace(ctx, began) {
			return
		}
	}
}

// spread returns nil when each of some nodes has verified or received a file of this one.
func (n *Node) spread(ctx context.Context, nodes []string, b kv.Blob) error {
	for _, node := range nodes {
		r, err := n.ask(ctx, node, about(verifyOp, b))
		if len(r.Lacking) > 0 {
			file := n.load(b)
			if file == nil {
				return kv.ErrIncomplete
			}
			err = n.send(ctx, node, b, file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// HandOver copies the files that were written within a time, or with 0 all, to the nodes that
// will hold them once this one has left. If one refuses, the others still get theirs.
func (n *Node) HandOver(ctx context.Context, within time.Duration) error {
	now, refusing := n.dir.now(), map[string]bool{"": true}
	var refusal error
	for _, b := range n.dir.list(func(_ kv.Blob, f fileState) bool { return within == 0 || now-f.written <= within }) {
		err := retry(ctx, func(ctx context.Context) error {
			l, err := n.locate(ctx, b)
			if err != nil || l.Deleted || !n.dir.has(b) {
				return err
			}
			if i := slices.Index(l.Holders, n.cfg.Self); i >= 0 {
				l.Holders[i] = l.Spare
			}
			for _, node := range slices.DeleteFunc(l.Holders, func(node string) bool { return refusing[node] }) {
				if err := n.spread(ctx, []string{node}, b); refused(err) {
					refusing[node], refusal = true, fmt.Errorf("hand the audio files over: %w", err)
				} else if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("hand the audio files over: %w", err)
		}
	}
	return refusal
}
