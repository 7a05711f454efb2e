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

// strikeOff lets the outdated nodes that are settled have links again, and reports whether none is left.
func (c *Controller) strikeOff(settled func(node string) bool) (done bool) {
	own, err := readOwner(c.cfg.DataDir)
	left := slices.DeleteFunc(slices.Clone(own.Outdated), settled)
	if len(left) < len(own.Outdated) {
		err = c.editOwner(func(o *owner) {
			o.Outdated = slices.DeleteFunc(o.Outdated, func(node string) bool { return !slices.Contains(left, node) })
		})
	}
	if err != nil {
		c.log.Error("note that a node has rejoined", "err", err)
	}
	return err == nil && len(left) == 0
}

// awaitOutdated strikes off each outdated node that is removed, or that another leader has readmitted.
func (c *Controller) awaitOutdated() {
	settled := func(node string) bool {
		_, led := c.Leader()
		_, listed := c.Members()[node]
		return led && (listed || !c.known.Has(node))
	}
	for !c.strikeOff(settled) {
		select {
		case <-c.ctx.Done():
			return
		case <-time.After(askAtMost):
		}
	}
}
