// Package fitness says how well a node can serve: from what its processes measure of its
// links, its disk, its clock and each other, and from whether SIP gets through. Failover, readiness, alarms, metrics and the
// terminal UI all read the same [Report].
//
// It measures nothing and moves nothing, and has no sockets, disks or clocks.
//
// Only a node judges itself, so one that cannot be reached is never taken for unfit. A fault
// counts when it has lasted, or keeps returning, and goes on counting for a while after it has
// ended. A part that nobody has measured counts as fit.
package fitness

import (
	"cmp"
	"slices"
	"time"
)

// Part is what can be wrong with a node.
type Part string

// The parts.
const (
	Link   Part = "link" // the network of a service address
	Disk   Part = "disk"
	Clock  Part = "clock"
	Front  Part = "front"
	Worker Part = "worker"
	Trunk  Part = "trunk" // its way to the trunks' servers
)

// Parts lists them in the order in which they are shown.
var Parts = []Part{Link, Disk, Clock, Front, Worker, Trunk}

// Level is what a fault costs. The numbers are sent between nodes, and are a metric.
type Level uint8

// The levels, the best first.
const (
	OK       Level = iota
	Warning        // it serves everybody, and nothing moves away from it
	Degraded       // it serves registered phones, running calls and emergency calls
	Failed         // it serves nobody
)

func (l Level) String() string {
	return [...]string{"ok", "warning", "degraded", "failed"}[min(l, Failed)]
}

// Finding is one fault of a node.
type Finding struct {
	Part  Part   `cbor:"1,keyasint"`
	Level Level  `cbor:"2,keyasint"`
	Code  string `cbor:"3,keyasint"` // of its alarm; "": another alarm tells of it
	Text  string `cbor:"4,keyasint"` // what was seen; it names the node
	// Pending says that the fault is too young to count. It only keeps work from being moved
	// here, so that nothing moves while a fault of all nodes is being found at each.
	Pending bool `cbor:"5,keyasint,omitempty"`
	// Ending says that the fault was not there at the last reading. Nothing moves for it, so
	// that nothing does while a fault of all nodes ends at each.
	Ending bool `cbor:"6,keyasint,omitempty"`
}

// Report is the fitness of a node, or what one of its processes knows of it. The zero value is fit.
type Report struct {
	Findings []Finding `cbor:"1,keyasint,omitempty"` // the worst first

	SyncTime    time.Duration `cbor:"2,keyasint,omitempty"` // of the disk, lately
	ClockOffset time.Duration `cbor:"3,keyasint,omitempty"` // ahead of the other nodes
	Disk        DiskEffects   `cbor:"16,keyasint,omitempty"`
}

// Worst returns the worst finding that counts, in the given parts or else in all.
func (r Report) Worst(parts ...Part) Finding {
	for _, f := range r.Findings {
		if !f.Pending && (len(parts) == 0 || slices.Contains(parts, f.Part)) {
			return f
		}
	}
	return Finding{}
}

// Level is that of Worst.
func (r Report) Level(parts ...Part) Level { return r.Worst(parts...).Level }

// Suspected is Level, were the pending findings to count.
func (r Report) Suspected(parts ...Part) (level Level) {
	for _, f := range r.Findings {
		if len(parts) == 0 || slices.Contains(parts, f.Part) {
			level = max(level, f.Level)
		}
	}
	return level
}

// HandsOver reports whether the node of r is to give its groups to the node of to: r cannot
// serve everybody, and to is better off. A worker process that comes and goes is never that.
func (r Report) HandsOver(to Report) bool { return r.worseOff(to) && to.Suspected(Worker) == OK }

// worseOff judges by the given parts, or else by all.
func (r Report) worseOff(to Report, parts ...Part) bool {
	worst := r.Worst(parts...)
	return worst.Level >= Degraded && !worst.Ending && to.Suspected(parts...) < worst.Level
}

// Merge joins the reports of a node's processes. Of a part it keeps the worst finding that
// counts, and a worse one that is pending.
func Merge(reports ...Report) (all Report) {
	var found []Finding
	for _, r := range reports {
		found = append(found, r.Findings...)
		all.Disk |= r.Disk
		all.SyncTime = max(all.SyncTime, r.SyncTime)
		all.ClockOffset = cmp.Or(all.ClockOffset, r.ClockOffset)
	}
	slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(b.rank(), a.rank()) })
	for _, f := range found {
		covers := func(o Finding) bool { return o.Part == f.Part && (f.Pending || !o.Pending) }
		if !slices.ContainsFunc(all.Findings, covers) {
			all.Findings = append(all.Findings, f)
		}
	}
	return all
}

func (f Finding) rank() int {
	switch {
	case f.Pending:
		return 3 * int(f.Level)
	case f.Ending:
		return 3*int(f.Level) + 1
	}
	return 3*int(f.Level) + 2
}
