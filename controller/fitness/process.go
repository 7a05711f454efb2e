package fitness

import (
	"fmt"
	"time"
)

const (
	crashLoopExits = 3
	crashLoopFor   = 2 * time.Second // after an exit, in which the addresses move
	crashLoopHold  = time.Minute

	maxSilence  = 600 * time.Millisecond // the two processes talk every 100 ms
	hangAfter   = 2 * time.Second
	processHold = 5 * time.Second
)

// ProcessReading is what is known of the front or the worker process, by the other one and
// by the supervisor. Its faults are warnings, since leases decide what becomes of the work.
type ProcessReading struct {
	Process Part
	Silence time.Duration // since the other process heard it; 0: it never did
	Exits   int           // since the node started
	Ago     time.Duration // of the last one
}

func (r ProcessReading) judge(node string) (_ Part, faults []fault) {
	add := func(code string, after, hold time.Duration, what string) {
		text := fmt.Sprintf("the %s process of node %s %s", r.Process, node, what)
		faults = append(faults, fault{Finding{Level: Warning, Code: code, Text: text}, after, hold})
	}
	if r.Silence > maxSilence {
		add(string(r.Process)+"_unresponsive", hangAfter, processHold, "does not respond")
	}
	if r.Exits >= crashLoopExits && r.Ago < crashLoopFor { // child_crashed is its alarm
		add("", 0, crashLoopHold, fmt.Sprintf("has exited %d times", r.Exits))
	}
	return r.Process, faults
}

// ShedsAddresses reports whether the node of r is to give its service addresses to the node of
// to, because its link has failed or its front keeps failing, and to is better off.
func (r Report) ShedsAddresses(to Report) bool {
	front := r.Worst(Front)
	return r.worseOff(to, Link) || front.Level > OK && !front.Ending && to.Suspected(Front) == OK && to.Suspected(Link) < Degraded
}
