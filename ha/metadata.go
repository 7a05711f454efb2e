package ha

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Metadata is stored as records of metaGroup, which are not in the table:
//
//	loss       a Loss, as JSON
//	clock      the mark of the SteadyClock, as JSON
//	GROUP      the timeline of a group, as JSON
//	GROUP/KEY  a tombstone; only in a snapshot
//
// Release 8ff2034, which would not keep them up to date, deletes them as those of an unknown group.
const (
	metaGroup = math.MaxUint32
	lossKey   = "loss"
	clockKey  = "clock"
)

// Loss is the last time that a journal was found to lack writes that it had synced.
type Loss struct {
	At    time.Time `json:"at"` // zero: never
	Cause string    `json:"cause"`
	// Served is when a group was last served from such a journal, with no standby in sync.
	Served time.Time `json:"served,omitzero"`
}

// metadata is what a journal knows about its records.
type metadata struct {
	timelines map[uint32]*timeline
	loss      Loss
	clock     []byte
}

func (m *metadata) timeline(group uint32) *timeline {
	if m.timelines == nil {
		m.timelines = map[uint32]*timeline{}
	}
	if m.timelines[group] == nil {
		m.timelines[group] = new(timeline)
	}
	return m.timelines[group]
}

// apply takes note of an entry of a file of some kind, and reports whether it is one for the table.
func (m *metadata) apply(e *entry, in fileKind) bool {
	if e.Group == metaGroup {
		m.load(e)
		return false
	}
	if t := m.timelines[e.Group]; t != nil && in == segmentFile {
		t.count(e)
	}
	return true
}

// load takes an entry of metaGroup. A value that cannot be read counts as a deletion.
func (m *metadata) load(e *entry) {
	if e.Key == clockKey {
		m.clock = slices.Clone(e.Value)
		return
	}
	if e.Key == lossKey {
		if m.loss = (Loss{}); json.Unmarshal(e.Value, &m.loss) != nil {
			m.loss = Loss{}
		}
		return
	}
	number, key, tombstone := strings.Cut(e.Key, "/")
	n, err := strconv.ParseUint(number, 10, 32)
	group := uint32(n)
	var stored timeline
	switch {
	case err != nil || tombstone && e.kind == deleteEntry:
	case tombstone:
		m.timeline(group).addTombstone(key, e.Seq)
	case json.Unmarshal(e.Value, &stored) != nil:
		delete(m.timelines, group)
	default:
		t := m.timeline(group)
		if len(stored.Forks) > 0 {
			stored.tombstones = t.tombstones
		}
		*t = stored
	}
}

func timelineKey(group uint32) string { return strconv.FormatUint(uint64(group), 10) }

func encodeMeta(v any) []byte {
	b, _ := json.Marshal(v) // a timeline and a Loss always encode
	return b
}

// freeze returns the metadata as a part of a snapshot.
func (m *metadata) freeze() part {
	all := records{}
	if !m.loss.At.IsZero() {
		all[lossKey] = &kept{value: string(encodeMeta(m.loss))}
	}
	if len(m.clock) > 0 {
		all[clockKey] = &kept{value: string(m.clock)}
	}
	for group, t := range m.timelines {
		name := timelineKey(group)
		all[name] = &kept{value: string(encodeMeta(t))}
		for key, seq := range t.tombstones {
			if key = name + "/" + key; len(key) <= MaxKey {
				all[key] = &kept{seq: seq}
			}
		}
	}
	return part{metaGroup, all}
}

// freeze returns the content of a snapshot. mu is held.
func (j *Journal) freeze() view { return append(j.table.freezeAll(), j.meta.freeze()) }

// addMeta appends an entry of metaGroup, also beyond MaxPending: later entries depend on it.
// mu is held.
func (j *Journal) addMeta(kind entryType, key string, value []byte) {
	if !j.closed && j.err == nil {
		j.add(entry{kind: kind, Group: metaGroup, Key: key, Value: value}, false, nil)
	}
}

// timeline returns a copy of a group's timeline without its tombstones, and the newest seq.
func (j *Journal) timeline(group uint32) (t timeline, seq uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if have := j.meta.timelines[group]; have != nil {
		t = *have
		t.Forks, t.tombstones = slices.Clone(t.Forks), nil
	}
	return t, j.seq
}

// updateTimeline changes a group's timeline, with mu held, and stores it.
func (j *Journal) updateTimeline(group uint32, change func(*timeline)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	t := j.meta.timeline(group)
	change(t)
	j.addMeta(putEntry, timelineKey(group), encodeMeta(t))
}

// dropTimeline reports whether the group had one.
func (j *Journal) dropTimeline(group uint32) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.meta.timelines[group] == nil {
		return false
	}
	delete(j.meta.timelines, group)
	j.addMeta(deleteEntry, timelineKey(group), nil)
	return true
}

// Loss returns the last known loss, also of an earlier process.
func (j *Journal) Loss() Loss {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.meta.loss
}

func (j *Journal) updateLoss(change func(*Loss)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.meta.loss)
	j.addMeta(putEntry, lossKey, encodeMeta(j.meta.loss))
}
