package cluster

import "bellwether/tui/view"

// legend says what stands in the columns of a list of workers.
var legend = []view.Term{
	{Title: "SERVED BY", Means: "who serves the worker's users now: itself, or → the one that took them over. NOBODY: they have no service. away: there is no link to who should serve them."},
	{Title: "STANDBY", Means: "who takes over if it fails. ✓: it holds everything, so nothing would be lost."},
	{Title: "LAG", Means: "records, of registrations and calls, that the standby does not hold yet. 0 is good: a takeover would lose the others."},
	{Title: "USERS", Means: "who is registered there. A user counts at a P-CSCF and at an S-CSCF."},
	{Title: "CALLS", Means: "calls in progress, at S-CSCFs only. A call counts at that of the caller and at that of the callee, so their sum is higher than the calls in the first line."},
	{Title: "LOAD", Means: "requests that wait for their answer now, plus the CPU cores that the process of the worker uses; all workers of a node share that process. New requests go to the I-CSCF with the least."},
	{Title: "LAST MINUTE", Means: "its LOAD, 5 s in each bar, the newest at the right. All workers have the same scale: ▁ is less than 1, ▂ from 1, ▃ from 2, ▄ from 4, and so on; █ is from 64."},
	{Title: "MODE", Means: "what an operator said: drained, paused, or alone, where it may serve without controllers and standby."},
}

// Legend explains the columns.
func (Workers) Legend() []view.Term { return legend }

// NewNode returns the page of one node.
func NewNode(name string) Node { return Node{name: name, list: workers()} }

// NewPair returns the page of one worker.
func NewPair(id string) Pair { return Pair{id: id} }
