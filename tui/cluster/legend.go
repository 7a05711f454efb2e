package cluster

import "bellwether/tui/view"

// legend says what stands in the columns of a list of workers.
var legend = []view.Term{
	{Title: "STATE", Means: "active: the worker serves its own group. failed over: the worker after the → serves the group. no service: no reachable worker serves it."},
	{Title: "STANDBY", Means: "the worker that takes over on a failure. in sync: a failover loses nothing. Otherwise syncing, out of sync or down."},
	{Title: "LAG", Means: "registration and call records that are not yet replicated to the standby. A failover would lose them."},
	{Title: "USERS", Means: "registered users. Each user counts at one P-CSCF and at one S-CSCF."},
	{Title: "CALLS", Means: "calls in progress, on S-CSCFs only. A call counts at the caller's and at the callee's S-CSCF, so the sum exceeds the cluster's total."},
	{Title: "LOAD", Means: "requests in flight plus the CPU cores used by the node's worker process. New requests go to the I-CSCF with the lowest load."},
	{Title: "LAST MINUTE", Means: "the load, 5 s per bar, newest on the right. The scale is the same for all workers: ▁ below 1, ▂ from 1, ▃ from 2, ▄ from 4, up to █ from 64."},
	{Title: "MODE", Means: "set by an operator. drained: takes no new users. paused: no automatic failover. alone: may serve without quorum and standby."},
}

// Legend explains the columns.
func (Workers) Legend() []view.Term { return legend }

// Legend explains the columns.
func (Nodes) Legend() []view.Term {
	return []view.Term{
		{Title: "STATE", Means: "up or down, as seen from the node that answers. failed over: other nodes serve its groups. draining: its workers are drained, but it still is the leader or holds its address. drained: it can be stopped. joining: it has yet to catch up. leaving: it is being removed; d shows what remains."},
		{Title: "ROLE", Means: "leader or follower among the voters. A non-voter serves like any node, but does not count for the quorum."},
		{Title: "WORKERS", Means: "the workers that the node serves now. 7 (4 own): three have failed over to it. 0 of 3: none of its three is active."},
		{Title: "P-USERS, S-USERS", Means: "users registered at the P-CSCFs and at the S-CSCFs that the node serves now. Each user counts once in each column."},
		{Title: "CPU", Means: "of the worker process; 100 % is one core."},
		{Title: "SERVICE ADDRESS", Means: "the address that phones use. → names the node that holds it after a failover."},
		{Title: "CLUSTER ADDRESS", Means: "the address that the other nodes use."},
	}
}

// NewNode returns the page of one node.
func NewNode(name string) Node { return Node{name: name, list: workers()} }

// NewPair returns the page of one worker.
func NewPair(id string) Pair { return Pair{id: id} }
