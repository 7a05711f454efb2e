package monitor

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

var (
	descUsers     = prometheus.NewDesc("bellwether_users", "Registered users in a worker's group.", []string{"worker", "kind", "node"}, nil)
	descCalls     = prometheus.NewDesc("bellwether_calls", "Ringing and established calls in a worker's group.", []string{"worker", "kind", "node"}, nil)
	descLoad      = prometheus.NewDesc("bellwether_worker_load", "Load of a worker, as used by the min-load policy: requests in flight plus CPU cores in use.", []string{"worker", "kind", "node"}, nil)
	descUp        = prometheus.NewDesc("bellwether_worker_connected", "1 while the active worker of a worker's group is connected to this node.", []string{"worker", "kind", "node"}, nil)
	descMessages  = prometheus.NewDesc("bellwether_worker_messages_total", "SIP messages received by a worker's group.", []string{"worker", "kind", "node"}, nil)
	descRejected  = prometheus.NewDesc("bellwether_credentials_rejected_total", "REGISTER requests that an S-CSCF rejected for wrong credentials.", []string{"worker", "node"}, nil)
	descEvents    = prometheus.NewDesc("bellwether_worker_events_total", "Events of a worker's services, by name.", []string{"worker", "kind", "node", "event"}, nil)
	descMemory    = prometheus.NewDesc("bellwether_memory_bytes", "Memory obtained from the operating system by this node's front process or by a node's worker process.", []string{"node", "process"}, nil)
	descCPU       = prometheus.NewDesc("bellwether_worker_cpu_cores", "CPU cores in use by a node's worker process.", []string{"node"}, nil)
	descExecutors = prometheus.NewDesc("bellwether_router_executors", "Executors of a worker process's event router.", []string{"node"}, nil)
	descQueued    = prometheus.NewDesc("bellwether_router_queued", "Events queued in a worker process's event router.", []string{"node"}, nil)
	descDelay     = prometheus.NewDesc("bellwether_router_delay_seconds", "Queue delay of a worker process's event router.", []string{"node"}, nil)
	descOccupancy = prometheus.NewDesc("bellwether_router_occupancy_ratio", "Runnable events in a worker process's event router, as a fraction of its capacity; from 0.4 it adds executors.", []string{"node"}, nil)
	descCallers   = prometheus.NewDesc("bellwether_router_caller_runs_total", "Events that a worker process's event router ran in the submitting goroutine (caller-runs policy).", []string{"node"}, nil)
	descShed      = prometheus.NewDesc("bellwether_router_refused_total", "SIP messages shed by a worker process's event router, by class.", []string{"node", "class"}, nil)
	descLost      = prometheus.NewDesc("bellwether_worker_dropped_total", "SIP messages that a worker process dropped, by cause.", []string{"node", "cause"}, nil)
	descReceived  = prometheus.NewDesc("bellwether_front_received_total", "SIP messages received on this node's SIP ports.", nil, nil)
	descSent      = prometheus.NewDesc("bellwether_front_sent_total", "SIP messages sent from this node's SIP ports.", nil, nil)
	descFastPath  = prometheus.NewDesc("bellwether_front_fast_path_total", "Received and sent SIP messages that the worker process read or wrote itself.", []string{"direction"}, nil)
	descRelayed   = prometheus.NewDesc("bellwether_front_relayed_total", "SIP messages that this node relayed between workers.", nil, nil)
	descDropped   = prometheus.NewDesc("bellwether_front_dropped_total", "SIP messages dropped by this node's front, by cause.", []string{"cause"}, nil)
	descRefused   = prometheus.NewDesc("bellwether_front_refused_total", "Messages and connections rejected by this node's front, by reason.", []string{"reason"}, nil)
	descBans      = prometheus.NewDesc("bellwether_front_bans", "Sources banned automatically by this node's front.", nil, nil)
	descReplied   = prometheus.NewDesc("bellwether_front_replied_total", "Stateless responses sent by this node's front, by status code.", []string{"status"}, nil)
	descConns     = prometheus.NewDesc("bellwether_front_connections", "TCP connections at this node's SIP ports; bound ones belong to registered phones.", []string{"state"}, nil)
	descStale     = prometheus.NewDesc("bellwether_front_connections_stale", "Connections that a failover or restart ended within two minutes, and that their peers have not replaced.", nil, nil)
	descAccepted  = prometheus.NewDesc("bellwether_front_connections_accepted_total", "TCP connections that this node's SIP ports accepted.", nil, nil)
	descDialled   = prometheus.NewDesc("bellwether_front_connections_dialled_total", "Outbound TCP connections opened by this node's front.", nil, nil)
	descEnded     = prometheus.NewDesc("bellwether_front_connections_ended_total", "TCP connections of this node's front that were closed or rejected, by cause.", []string{"cause"}, nil)
	descBuffered  = prometheus.NewDesc("bellwether_front_connections_bytes", "Bytes buffered for TCP connections: incomplete messages (held) and unsent messages (queued).", []string{"what"}, nil)
	descFlows     = prometheus.NewDesc("bellwether_front_flows", "Flows of registered phones at this node's front.", nil, nil)
	descLeader    = prometheus.NewDesc("bellwether_leader", "1 while this node is the Raft leader.", nil, nil)
	descQuorum    = prometheus.NewDesc("bellwether_quorum", "1 while this node knows a Raft leader.", nil, nil)
	descTerm      = prometheus.NewDesc("bellwether_raft_term", "Raft term.", nil, nil)
	descApplied   = prometheus.NewDesc("bellwether_raft_applied_index", "Index of the last Raft log entry applied on this node.", nil, nil)
	descSubs      = prometheus.NewDesc("bellwether_subscribers", "Provisioned subscribers.", nil, nil)
	descSMS       = prometheus.NewDesc("bellwether_sms_waiting", "Short messages that wait for delivery.", nil, nil)
	descStills    = prometheus.NewDesc("bellwether_front_stood_still_total", "Stalls detected in this node's front process.", nil, nil)
	descRepeated  = prometheus.NewDesc("bellwether_front_repeated_total", "Requests over TCP that were resent to the new active worker after a failover.", nil, nil)
	descWaiting   = prometheus.NewDesc("bellwether_front_waiting", "Messages buffered until their group has an active worker (held), and requests over TCP without a response (pending).", []string{"what"}, nil)
	descSynced    = prometheus.NewDesc("bellwether_group_synced", "1 while the standby of a worker's group is in sync.", []string{"worker", "kind"}, nil)
	descEpoch     = prometheus.NewDesc("bellwether_group_epoch", "Epoch of a worker's group; increases at each change of its active worker.", []string{"worker", "kind"}, nil)
	descHome      = prometheus.NewDesc("bellwether_group_at_home", "1 while a worker is the active worker of its own group; 0 after a failover.", []string{"worker", "kind"}, nil)
	descLag       = prometheus.NewDesc("bellwether_group_lag_records", "Replication lag of a worker's group: records that the standby has not acknowledged.", []string{"worker", "kind"}, nil)
	descResync    = prometheus.NewDesc("bellwether_group_resync_ratio", "Progress of the standby's resync, 0 to 1; 1 when no resync is running.", []string{"worker", "kind"}, nil)
	descCDRLost   = prometheus.NewDesc("bellwether_call_records_lost_total", "Call records that a worker process dropped because its queue was full.", []string{"node"}, nil)
	descReady     = prometheus.NewDesc("bellwether_ready", "1 while this node's P-CSCF port answers a SIP probe.", nil, nil)
)

// collector reads the figures when it is asked.
type collector struct{ mon *Monitor }

// Collector returns the metrics of the node, its front and the linked workers.
func (mon *Monitor) Collector() prometheus.Collector { return collector{mon} }

func (c collector) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, ch) }

func (c collector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	st, seen := c.mon.cfg.Controller.State(), c.mon.cfg.Hub.Picture()
	for w := range st.Workers() {
		g, _ := st.Group(w.Group)
		l, up := seen.Loads[w.Group]
		labels := []string{w.ID, string(w.Kind), w.Node}
		if w.Kind.Is(state.Assigned) {
			gauge(descUsers, float64(g.Users), labels...)
		}
		if w.Kind.Is(state.ReportsCalls) {
			gauge(descCalls, float64(l.Calls), labels...)
		}
		gauge(descLoad, l.Load, labels...)
		gauge(descUp, number(up), labels...)
		ch <- prometheus.MustNewConstMetric(descMessages, prometheus.CounterValue, float64(l.Messages), labels...)
		for event, n := range l.Counters {
			ch <- prometheus.MustNewConstMetric(descEvents, prometheus.CounterValue, float64(n), w.ID, string(w.Kind), w.Node, event)
		}
		if w.Kind == state.SCSCF {
			ch <- prometheus.MustNewConstMetric(descRejected, prometheus.CounterValue, float64(l.Rejected), w.ID, w.Node)
		}
	}
	for w := range st.Workers() {
		if !w.Kind.Is(state.Replicated) {
			continue // it keeps no records
		}
		g, _ := st.Group(w.Group)
		l := seen.Pairs[w.Group]
		labels := []string{w.ID, string(w.Kind)}
		sync, lag := seen.Synced(st, g)
		gauge(descSynced, number(sync == hub.InSync), labels...)
		gauge(descEpoch, float64(g.Epoch), labels...)
		gauge(descHome, number(g.Serving == w.ID), labels...)
		gauge(descLag, float64(lag), labels...)
		done := 1.0
		if l.State == "resync" {
			done = l.Progress
		}
		gauge(descResync, done, labels...)
	}
	c.mon.collectCluster(ch, st, seen)
	collectTrunks(ch, st, c.mon.trunks.get(time.Now()))
	collectDiameter(ch, seen.Reports)
	collectMissed(ch, st, c.mon.cfg.MissedOpen)
	collectWebCalls(ch, st, c.mon.cfg.Hub.Query)
	for node, r := range seen.Reports {
		ch <- prometheus.MustNewConstMetric(descCDRLost, prometheus.CounterValue, float64(r.CDRLost), node)
		gauge(descMemory, float64(r.Memory), node, "worker")
		gauge(descCPU, r.CPU, node)
		gauge(descExecutors, float64(r.Executors), node)
		gauge(descQueued, float64(r.Queued), node)
		gauge(descDelay, r.Delay.Seconds(), node)
		gauge(descOccupancy, r.Occupancy, node)
		ch <- prometheus.MustNewConstMetric(descCallers, prometheus.CounterValue, float64(r.CallerRuns), node)
		collectAMR(ch, descWorkerAMR, r.AMRFailures, node)
		for class, n := range r.Shed {
			ch <- prometheus.MustNewConstMetric(descShed, prometheus.CounterValue, float64(n), node, class)
		}
		for why, n := range r.Dropped {
			ch <- prometheus.MustNewConstMetric(descLost, prometheus.CounterValue, float64(n), node, why)
		}
	}
	gauge(descMemory, float64(rpc.Memory()), c.mon.cfg.Node, "front")
	collectRelay(ch, c.mon.cfg.Relay)
	collectBacklog(ch, c.mon.cfg.Front.Backlog())
	fs := c.mon.cfg.Front.Stats()
	count := func(d *prometheus.Desc, n uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	count(descReceived, fs.Received)
	count(descSent, fs.Sent)
	count(descFastPath, fs.FastReceived, "received")
	count(descFastPath, fs.FastSent, "sent")
	count(descRelayed, fs.Relayed)
	count(descStills, fs.Stills)
	count(descRepeated, fs.Repeated)
	gauge(descWaiting, float64(fs.Holding), "held")
	gauge(descWaiting, float64(fs.Pending), "pending")
	refused, bans := c.mon.Refusals(time.Now())
	for why, n := range fs.Dropped {
		if _, other := refused[why]; !other {
			count(descDropped, n, why)
		}
	}
	for why, n := range refused {
		count(descRefused, n, why)
	}
	gauge(descBans, float64(bans))
	for status, n := range fs.Replied {
		count(descReplied, n, strconv.Itoa(status))
	}
	gauge(descFlows, float64(fs.Flows))
	gauge(descConns, float64(fs.Connections-fs.Unbound), "bound")
	gauge(descStale, float64(fs.Stale))
	gauge(descConns, float64(fs.Unbound), "unbound")
	count(descAccepted, fs.Accepted)
	count(descDialled, fs.Dialled)
	for why, n := range fs.Ended {
		count(descEnded, n, why)
	}
	gauge(descBuffered, float64(fs.Held), "held")
	gauge(descBuffered, float64(fs.Queued), "queued")
	leader, ok := c.mon.cfg.Controller.Leader()
	gauge(descLeader, number(leader == c.mon.cfg.Node))
	gauge(descQuorum, number(ok))
	cs := c.mon.cfg.Controller.Status()
	gauge(descTerm, float64(cs.Term))
	gauge(descApplied, float64(cs.AppliedIndex))
	gauge(descSubs, float64(st.SubscriberCount()))
	gauge(descSMS, float64(st.SMSCount()))
	gauge(descUnreachable, float64(len(c.mon.reachability.alarms(c.mon.cfg.Controller.State(), c.mon.cfg.Node, time.Now()))))
	gauge(descReady, number(c.mon.answersItself() == nil))
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// outsiders are the causes for which the front drops a message whose sender is
// to blame, beside the guard's verdicts.
var outsiders = []string{"malformed", "reply-limited", "no-token", "forged-token", "unknown-group", "stray-ack"}

// Refusals are what this node did not let in, by reason, and how many sources
// it bans.
func (mon *Monitor) Refusals(now time.Time) (map[string]uint64, int) {
	fs := mon.cfg.Front.Stats()
	out := fs.Refused
	for _, cause := range outsiders {
		out[cause] = fs.Dropped[cause]
	}
	return out, mon.cfg.Guard.Stats(now).Bans
}
