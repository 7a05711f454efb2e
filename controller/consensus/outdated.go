package consensus

import (
	"slices"
	"time"
)

// After a restore or a recovery, the other members may still run with the earlier history until they
// hear of it. Their epochs mean something else, so they get no link before they have rejoined.

// noteOutdated records that the other members have yet to rejoin the history of a data directory.
func noteOutdated(dir string, members []string) error {
	return editOwner(dir, func(o *owner) {
		all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(members, o.Members))))
		o.Outdated = slices.DeleteFunc(all, func(node string) bool { return node == o.Node })
	})
}

// awaitOutdated strikes each outdated node off when it has rejoined or is removed.
func (c *Controller) awaitOutdated() {
	own, err := readOwner(c.cfg.DataDir)
	if err != nil {
		c.log.Error("read which nodes have yet to rejoin", "err", err)
	}
	nodes := own.Outdated
	settled := func(node string) bool {
		_, led := c.Leader()
		_, listed := c.Members()[node]
		return led && (listed || !c.known.Has(node))
	}
	for len(nodes) > 0 {
		select {
		case <-c.ctx.Done():
			return
		case <-time.After(askAtMost):
		}
		left := slices.DeleteFunc(slices.Clone(nodes), settled)
		if len(left) == len(nodes) {
			continue
		}
		if err := c.editOwner(func(o *owner) { o.Outdated = left }); err != nil {
			c.log.Error("note that a node has rejoined", "err", err)
			continue
		}
		nodes = left
	}
}
