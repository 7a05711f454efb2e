//go:build !race || soak

package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
)

// This file is the rule for a node that is half alive, written without the code that applies it:
// such a node hands over if another is better off. If none is, nothing moves, and it goes on
// with registered phones, running calls and emergency calls. One alarm names machine and part.
// A process that hangs is restarted, which ends that defect.

const (
	// promptly is how long a call may take to be answered once the cluster has dealt with a defect.
	promptly = time.Second
	// noticeWithin is when an alarm is due, and when a flapping part has to be known as such.
	noticeWithin = 10 * time.Second
)

// promise is what the rule demands of a cluster with some defects.
type promise struct {
	outage time.Duration // the longest; 0: nobody can serve
	steady time.Duration // from then on every call is answered promptly; 0: not before the repair
	still  bool          // no group and no address moves
	quorum bool
	// blind are links that have a carrier and pass nothing, while no other node could answer. No
	// node can tell that from phones and trunks that are off, so only the trunk's alarm is due.
	blind damages
}

func (c *cluster) promise(all damages, workers []api.Worker) (p promise) {
	voters, onlyDisks, onlyHangs, alike := 0, true, true, true
	for _, n := range c.all {
		disk := all.of(n, diskPart)
		if all.of(n, front) == nil && (disk == nil || disk.name == "full") { // the Raft log has a reserve
			voters++
		}
	}
	p.quorum = 2*voters > len(c.all)

	var goal, settles time.Duration
	for i, b := range all {
		onlyDisks = onlyDisks && b.part == diskPart
		onlyHangs = onlyHangs && b.name == "hung"
		// A process that runs now and then is better off than another that does not run just then.
		returns := (b.part == front || b.part == worker) && (b.name == "slow" || b.name == "flapping")
		// Exits are reported one by one, and no takeover waits to see whether more follow.
		alike = alike && b.everywhere && !returns && (b.part != worker || b.name != "crashing" && b.name != "hung")
		if i == 0 || b.String() != all[i-1].String() || !b.everywhere {
			goal += b.goal
		}
		if b.gap > 0 || returns {
			settles = noticeWithin
		}
	}
	p.still = alike
	hasCarrier := func(link *broken) bool { return link == nil || link.name == "silent" || link.name == "slow" }
	for _, b := range all {
		couldAnswer := func(n *node) bool { return n != b.at && hasCarrier(all.of(n, linkPart)) && all.of(n, front) == nil }
		if b.part == linkPart && hasCarrier(b) && !slices.ContainsFunc(c.servers(), couldAnswer) {
			p.blind = append(p.blind, b)
		}
	}

	relief := slices.ContainsFunc(c.servers(), func(n *node) bool { return all.of(n, linkPart, front, worker) == nil })
	noCopy := slices.ContainsFunc(workers, func(w api.Worker) bool {
		return w.ID[0] != 'i' && all.of(c.named(w.ID), worker) != nil && (w.Standby == "" || all.of(c.named(w.Standby), worker) != nil)
	})
	single := !slices.ContainsFunc(all, func(b *broken) bool { return b.String() != all[0].String() })
	switch {
	case onlyDisks, relief && p.quorum && !noCopy:
		p.outage, p.steady = goal, max(goal, settles)
	case onlyHangs:
		p.outage, p.steady = hangGoal, hangGoal
	case single && all[0].everywhere && all[0].gap > 0:
		p.outage = all[0].gap + linkEnd // it serves whenever the part works
	}
	return p
}

// partWords are how an alarm, or its advice, names a part.
var partWords = map[string]*regexp.Regexp{
	linkPart: regexp.MustCompile(`\b(link|interface|network|cable|switch)\b`),
	diskPart: regexp.MustCompile(`\b(disk|storage|space)\b`),
	front:    regexp.MustCompile(`\bfront\b`),
	worker:   regexp.MustCompile(`\bworker process`),
}

func (b *broken) namedBy(a api.Alarm) bool {
	return a.Node == b.at.name && strings.Contains(a.Text, b.at.name) && partWords[b.part].MatchString(a.Text)
}

// repairedBy reports whether an operator who follows an advice comes to the broken part. The
// log of a node tells what is wrong with its processes.
func (b *broken) repairedBy(advice string) bool {
	byLog := (b.part == front || b.part == worker) && regexp.MustCompile(`\b(log|restart)\b`).MatchString(advice)
	return strings.Contains(advice, b.at.name) && (byLog || partWords[b.part].MatchString(advice))
}

func alarmCode(a api.Alarm) string {
	code, _, _ := strings.Cut(a.Code, ":")
	return code
}

// rootAlarms are those without a cause, except the notices of the test's emergency calls.
func rootAlarms(st api.Status) []api.Alarm {
	return slices.DeleteFunc(slices.Clone(st.Alarms), func(a api.Alarm) bool { return a.Cause != "" || alarmCode(a) == "emergency_call" })
}

// isDown reports whether an alarm calls a node down of which neither process works.
func (all damages) isDown(a api.Alarm) bool {
	return slices.ContainsFunc(all, func(b *broken) bool {
		return a.Code == "node_down:"+b.at.name && b.part == front && all.of(b.at, worker) != nil
	})
}

// wrongAlarms compares the root alarms at a node with the defects.
func (p promise) wrongAlarms(all damages, roots []api.Alarm) (wrong []string) {
	for _, b := range all {
		naming := slices.DeleteFunc(slices.Clone(roots), func(a api.Alarm) bool { return !b.namedBy(a) })
		hidden := b.part != front && all.of(b.at, front) != nil // a node reports by its front
		// Each process is watched by the other. If neither works, one alarm about the machine will do.
		told := slices.ContainsFunc(roots, func(a api.Alarm) bool { return a.Node == b.at.name })
		hidden = hidden || slices.Contains(p.blind, b) || b.part == front && all.of(b.at, worker) != nil && told
		if len(naming) > 1 || len(naming) == 0 && !hidden {
			wrong = append(wrong, fmt.Sprintf("%d root alarms name the %s of %v%s", len(naming), b.part, b.at, listAlarms(naming)))
		}
	}
	for _, a := range roots {
		lossOfQuorum := !p.quorum && (a.Code == "no_quorum" || a.Code == "no_leader")
		if !lossOfQuorum && !all.isDown(a) && (len(p.blind) == 0 || alarmCode(a) != "trunk_down") && !slices.ContainsFunc(all, func(b *broken) bool { return b.namedBy(a) }) {
			wrong = append(wrong, "a root alarm names no broken part"+listAlarms([]api.Alarm{a}))
		}
	}
	return wrong
}

func listAlarms(alarms []api.Alarm) (list string) {
	for _, a := range alarms {
		list += fmt.Sprintf(" [%s: %s]", a.Code, a.Text)
	}
	return list
}
