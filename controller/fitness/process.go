package fitness

import (
	"fmt"
	"time"
)

const (
	crashLoopExits = 3
	crashLoopFor   = time.Minute // after the last exit
)

// ExitReading is what the supervisor has reported of the front or the worker process.
type ExitReading struct {
	Process Part
	Exits   int           // since the node started
	Ago     time.Duration // of the last one
}

// The alarm child_crashed tells of each exit.
func (r ExitReading) judge(node string) (Part, []fault) {
	if r.Exits < crashLoopExits || r.Ago >= crashLoopFor {
		return r.Process, nil
	}
	text := fmt.Sprintf("the %s process of node %s has exited %d times", r.Process, node, r.Exits)
	return r.Process, []fault{{Finding: Finding{Level: Warning, Text: text}}}
}

// Absent is the report of a process that is down while the other one of its node is up. It is
// only shown: leases decide what becomes of the process's work.
func Absent(process Part, node string) Report {
	return Report{Findings: []Finding{{Part: process, Level: Failed, Text: fmt.Sprintf("the %s process of node %s is down", process, node)}}}
}
