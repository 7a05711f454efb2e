package ha

import (
	"slices"
	"strings"
	"time"

	"bellwether/ha/pair"
)

const (
	maxForks      = 8
	maxTombstones = 1 << 15             // of a group; a merge undoes later deletions
	forkLifetime  = 30 * 24 * time.Hour // of one whose peer was replaced
)

// timeline says how much of a group's history a copy holds.
type timeline struct {
	Head pair.Position `json:"head"`
	// Durable is how far the other copy is damaged if it lacks a change: for a standby, how
	// far the server has synced, and for a server, how far its writes are acknowledged.
	Durable pair.Position `json:"durable"`
	// Counting says that each entry of the group advances Head, so a change needs no entry
	// for its position. It is false during a resync.
	Counting bool   `json:"counting,omitempty"`
	Active   bool   `json:"active,omitempty"` // stored by a server of 0.2.0: Durable is Head
	Forks    []fork `json:"forks,omitempty"`  // oldest first
	// Alone says that writes were acknowledged without a standby that counts as in sync.
	Alone bool `json:"alone,omitempty"`

	tombstones map[string]uint64 // seq of the deletions since the first fork
}

// fork is where a copy from the disk began to be served before it was compared with another
// one. If the disk lost writes, the history went on from there in the other copy, too.
// The zero value marks a damaged copy: any record may be missing, not only the newest.
type fork struct {
	From pair.Position `json:"from"`
	Seq  uint64        `json:"seq"`            // of the journal; later entries are newer than the other copy
	At   int64         `json:"at"`             // Unix nanoseconds
	Peer string        `json:"peer,omitempty"` // the standby at that time
	// Replicated says that another standby has this copy, so only Peer can add to it.
	Replicated bool `json:"replicated,omitempty"`
}

// count takes note of a change of the group.
func (t *timeline) count(e *entry) {
	if t.Counting {
		t.Head.Count++
	}
	if e.kind == deleteEntry && slices.ContainsFunc(t.Forks, func(f fork) bool { return f.Peer != "" }) {
		t.addTombstone(e.Key, e.Seq)
	}
}

func (t *timeline) addTombstone(key string, seq uint64) {
	if t.tombstones == nil {
		t.tombstones = map[string]uint64{}
	}
	if len(t.tombstones) < maxTombstones {
		t.tombstones[strings.Clone(key)] = seq
	}
}

// addFork keeps the first fork and the newest ones.
func (t *timeline) addFork(f fork) {
	if t.Forks = append(t.Forks, f); len(t.Forks) > maxForks {
		t.Forks = slices.Delete(t.Forks, 1, 2)
	}
}

// serve begins the changes of this process in an epoch.
func (t *timeline) serve(epoch uint64, now time.Time) {
	t.Head = pair.Position{Epoch: epoch, Since: max(now.UnixNano(), t.Head.Since+1)}
	t.Counting, t.Active = true, false
	t.dropForks(func(f fork) bool { return f.Replicated && now.Sub(time.Unix(0, f.At)) > forkLifetime })
}

// resync stops Head, since the next entries are no changes of the group.
func (t *timeline) resync() {
	if t.Active {
		t.Durable = t.Head
	}
	t.Counting, t.Active = false, false
}

// complete returns up to where the copy has every change, and how much of that the other
// copy must have.
func (t *timeline) complete() (head, durable pair.Position) {
	head, durable = t.Head, t.Durable
	if i := slices.IndexFunc(t.Forks, func(f fork) bool { return !f.Replicated }); i >= 0 {
		head = t.Forks[i].From
	}
	if t.Active || head.Before(durable) {
		durable = head
	}
	// A damaged copy has more than an empty one, and one with changes since its fork has more
	// than one that ends there. The position of an earlier release's records is only a guess.
	if head == (pair.Position{}) && slices.Contains(t.Forks, fork{}) || head.Since != 0 && t.diverged() {
		head.Count++
	}
	return head, durable
}

// diverged reports whether the copy was changed after a fork that no other copy has.
func (t *timeline) diverged() bool {
	i := slices.IndexFunc(t.Forks, func(f fork) bool { return !f.Replicated && f != fork{} })
	changed := func(f fork) bool { return f.From.Count > 0 && t.Forks[i].From.Before(f.From) }
	return i >= 0 && (changed(fork{From: t.Head}) || slices.ContainsFunc(t.Forks[i:], changed))
}

// awaits reports whether the copy of a node has yet to be compared with this one.
func (t *timeline) awaits(node string) bool {
	return slices.ContainsFunc(t.Forks, func(f fork) bool { return !f.Replicated || f.Peer == node })
}

// behind returns the fork after which a node's copy has changes that this one lacks.
// A start with an old cluster state sets Head back, but not the records, so a fork that is
// before an earlier one does not count.
func (t *timeline) behind(node string, head pair.Position) (last fork, ok bool) {
	var reached pair.Position
	for _, f := range t.Forks {
		if f.Replicated && f.Peer != node || f.From.Before(reached) {
			continue
		}
		if reached = f.From; reached.Before(head) {
			last, ok = f, true
		}
	}
	return last, ok
}

// compared takes note that a node's copy adds nothing. partner: it is the pair's other copy.
func (t *timeline) compared(node string, partner bool) {
	if !partner {
		t.dropForks(func(f fork) bool { return f.Peer == node })
		return
	}
	t.dropForks(func(f fork) bool { return f.Peer == node || f.Peer == "" })
	for i := range t.Forks {
		t.Forks[i].Replicated = true
	}
}

func (t *timeline) dropForks(drop func(fork) bool) {
	if t.Forks = slices.DeleteFunc(t.Forks, drop); len(t.Forks) == 0 {
		t.tombstones = nil
	}
}
