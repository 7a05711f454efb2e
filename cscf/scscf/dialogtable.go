package scscf

import (
	"hash/maphash"
	"iter"
	"strings"
	"sync"
	"time"
)

const dialogShards = 32

// dialogTable holds the sets of a group, in shards by Call-ID, so that calls seldom wait for
// each other. Lock order: the shards by index, then one of the table's own locks.
type dialogTable struct {
	c      *CSCF
	seed   maphash.Seed
	shards [dialogShards]dialogs

	rung     rung // whom calls ring
	contacts contactIndex

	mu      sync.Mutex
	total   int            // sets
	owned   map[string]int // sets by Owner
	timer   func()         // stops the next sweep; nil: none is due
	stopped bool
}

func newDialogTable(c *CSCF) *dialogTable {
	t := &dialogTable{
		c: c, seed: maphash.MakeSeed(), owned: make(map[string]int),
		rung: rung{of: make(map[string]int)}, contacts: contactIndex{entries: make(map[contactKey]contactEntry)},
	}
	for i := range t.shards { // with room, so that the first calls cost no more than later ones
		t.shards[i] = dialogs{c: c, table: t, sets: make(map[hash]*dialogSet, 14), legs: make(map[uint64][]hash), scratch: make([]byte, 0, 1024)}
	}
	return t
}

// shard returns the shard of a Call-ID. That is the same for text(callID), which is stored.
func (t *dialogTable) shard(callID string) *dialogs {
	stored := strings.ToValidUTF8(callID[:min(len(callID), maxCallText)], "?")
	return &t.shards[maphash.String(t.seed, stored)%dialogShards]
}

// locked yields each shard while it is locked.
func (t *dialogTable) locked() iter.Seq[*dialogs] {
	return func(yield func(*dialogs) bool) {
		visit := func(l *dialogs) bool {
			l.mu.Lock()
			defer l.mu.Unlock()
			return yield(l)
		}
		for i := range t.shards {
			if !visit(&t.shards[i]) {
				return
			}
		}
	}
}

// quota is the most sets that are remembered: in all, and of one who begins them.
type quota struct{ total, owned int }

// quota is doubled for an emergency call, so that a flood of them stays bounded too.
func (t *dialogTable) quota(emergency bool) quota {
	if emergency {
		return quota{2 * t.c.cfg.MaxDialogs, 2 * t.c.cfg.MaxOwned}
	}
	return quota{t.c.cfg.MaxDialogs, t.c.cfg.MaxOwned}
}

// full reports whether a quota allows no further set. mu is held.
func (t *dialogTable) full(owner string, q quota) bool {
	return t.total >= q.total || owner != "" && t.owned[owner] >= q.owned
}

// makeRoom sweeps ahead of the timer if a new set would be refused. No shard may be locked.
func (t *dialogTable) makeRoom(owner string, now time.Time) {
	t.mu.Lock()
	full := t.full(owner, t.quota(false))
	t.mu.Unlock()
	if full {
		t.sweep(now)
	}
}

// reserve counts a new set, if the quota allows it.
func (t *dialogTable) reserve(owner string, q quota) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.full(owner, q) {
		return false
	}
	if t.total++; owner != "" {
		t.owned[owner]++
	}
	t.arm()
	return true
}

func (t *dialogTable) size() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.total
}

// free undoes reserve.
func (t *dialogTable) free(owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total--
	if t.owned[owner]--; t.owned[owner] <= 0 {
		delete(t.owned, owner)
	}
}

// arm schedules a sweep while there are sets. mu is held.
func (t *dialogTable) arm() {
	if t.timer == nil && !t.stopped && t.total > 0 {
		t.timer = t.c.core.After(sweepEvery, t.tick)
	}
}

func (t *dialogTable) tick() {
	t.sweep(time.Now())
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = nil
	t.arm()
}

func (t *dialogTable) sweep(now time.Time) {
	for l := range t.locked() {
		l.sweep(now)
	}
}

func (t *dialogTable) stop() {
	for l := range t.locked() {
		l.stopped = true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped = true; t.timer != nil {
		t.timer()
		t.timer = nil
	}
}
