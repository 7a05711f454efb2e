package ha

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// A copy of a group that is replaced is set aside as a snapshot, replaced-TIME-SEQ-NODE-GROUP.
const (
	replacedPrefix   = "replaced-"
	replacedPerGroup = 3
	maxReplaced      = 32
)

// copyOf returns the present records of a group.
func (j *Journal) copyOf(group uint32) compaction {
	j.mu.Lock()
	defer j.mu.Unlock()
	return compaction{seq: j.seq, view: j.table.freeze(group)}
}

// keepReplaced sets a node's copy of a group aside. A failure does not keep the copy from
// being replaced: the group would stay without a standby.
func (j *Journal) keepReplaced(node string, group uint32, c compaction) {
	if len(c.view) == 0 {
		return
	}
	name := fmt.Sprintf("%s%s-%016x-%s-%d", replacedPrefix, j.o.now().UTC().Format("20060102T150405"), c.seq, node, group)
	if err := j.writeReplaced(name, c); err != nil {
		j.o.Log.Error("journal: set a replaced copy aside", "group", group, "err", err)
		return
	}
	j.o.Log.Warn("journal: set a replaced copy aside", "group", group, "file", filepath.Join(j.dir, name))
}

func (j *Journal) writeReplaced(name string, c compaction) error {
	j.replacing <- struct{}{}
	defer func() { <-j.replacing }()
	c.view.each(func(r Record) bool { c.bytes += cost(r.Key, len(r.Value)); return true })
	if err := j.room(j.dir, c); err != nil {
		return err
	}
	f, err := publish(j.o.fs, j.dir, name, func(f file) error {
		return j.writeSnapshot(f, c, func(Record) bool { return true })
	})
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	names, err := j.o.fs.Names(j.dir)
	for _, old := range surplusReplaced(names) {
		if err == nil && old != name {
			err = j.o.fs.Remove(filepath.Join(j.dir, old))
		}
	}
	return err
}

// surplusReplaced returns the copies that are unfinished, and the oldest beyond the limits.
func surplusReplaced(names []string) (surplus []string) {
	perGroup, total := map[string]int{}, 0
	for _, name := range slices.Backward(slices.Sorted(slices.Values(names))) {
		switch group := name[strings.LastIndexByte(name, '-')+1:]; {
		case !strings.HasPrefix(name, replacedPrefix):
		case strings.HasSuffix(name, tempSuffix) || perGroup[group] == replacedPerGroup || total == maxReplaced:
			surplus = append(surplus, name)
		default:
			perGroup[group]++
			total++
		}
	}
	return surplus
}
