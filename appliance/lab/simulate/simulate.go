// Package simulate answers questions of sizing without a cluster: how many machines
// a number of subscribers takes (Capacity), how long calls wait with separate queues
// and with a shared queue (Queueing), how evenly a redirect balancer spreads
// calls over web-call proxies (Balancing), and how a Chord ring behaves (Chord).
//
// Capacity is arithmetic on constants that were measured, each beside the command that
// measures it; docs/reference/limits.md explains them. A cluster is taken for even: as many
// users at each node. Balancing and Chord are simulations in virtual time, and
// equal seeds give equal results.
//
// The package starts nothing and knows nothing of a running cluster. Queueing and
// Balancing return an error for input out of range and for an unstable system.
package simulate

import (
	"cmp"
	"slices"
	"time"
)

// Load is what subscribers do.
type Load struct {
	Calls         float64 // of a subscriber in the busy hour
	Registrations float64 // the same, repeated ones included
	Peak          float64 // the busiest minute of that hour, as a multiple of its mean
	Traffic
}

// Machine is one node.
type Machine struct {
	Cores  float64
	Memory int64   // bytes
	Use    float64 // share of both, and of Mbit, that may be in use while the partner is dead

	Mbit   float64 // a second, in each direction
	Ports  int     // of the relay, at the service address
	Kernel bool    // forwards plain RTP
}

// Costs are what was measured.
type Costs struct {
	Registration time.Duration // CPU of all processes, with a partner
	Call         time.Duration
	Peer         float64       // cores that a node spends on each other one, whatever happens
	Trunk        time.Duration // what a call adds at the IBCF
	Media        MediaCosts

	Subscriber int64 // bytes of the cluster state, in each process that has it
	User       int64 // bytes of a registered user at the node that serves
	Copy       int64 // bytes of one at the partner
	Process    int64 // bytes of a node without users
}

// The defaults, and what measures them.
var (
	// Usual is a telephone network's busy hour.
	Usual = Load{Calls: 1.3, Registrations: 2, Peak: 1.5,
		Traffic: Traffic{Talk: 3 * time.Minute, Voicemail: 0.1, Trunk: 0.3, Relayed: 1, Transcoded: 0.02, Messages: 0.25}}
	// Small is a cheap machine.
	Small = Machine{Cores: 4, Memory: 16 << 30, Use: 0.8, Mbit: 1000, Ports: 10_000}
	// Measured are the costs in a cluster.
	// After a change, this package's tests with -update write the tables of limits.md.
	Measured = Costs{
		Registration: largest.cost(largest.Registrations),
		Call:         largest.cost(largest.Calls),
		Peer:         0.004,                   // BenchmarkIdleBySize: what each node adds at the leader
		Trunk:        1700 * time.Microsecond, // not measured: that of bellwether bench call on one node

		Media: MediaCosts{
			Go:         0.18 / 100, // make bench-rtpengine
			Kernel:     0.03 / 100, // the same
			Transcoded: 1.2 / 100,  // BenchmarkCalls of media/relay/transcode: Opus with PCMA
			Voicemail:  0.25 / 100, // not measured: that of a member in BenchmarkRoomBeside
		},

		Subscriber: 280,       // bellwether bench scale: HSS and assignment
		User:       1100,      // the same: store, P-CSCF and S-CSCF
		Copy:       900,       // the same: what a partner's users add
		Process:    200 << 20, // bellwether status of an idle node
	}
)

// Limits of a cluster that are no question of its machines.
const (
	MaxNodes       = 32        // package controller/state
	MaxSubscribers = 4 << 20   // package controller/state
	MaxFlows       = 1_000_000 // phones at one front, of the dead partner included; package controller/front

	processes = 2 // of a node that have the cluster state: front and worker
	garbage   = 2 // the runtime lets the heap grow to twice what is in use
	partners  = 2 // who serves while a node is dead: its partner has twice its own load
)

// Limit is one thing that ends, with how many subscribers of one cluster.
type Limit struct {
	What        string `json:"what"`
	Subscribers int    `json:"subscribers"`
}

// Limits are those of a cluster of so many nodes, the lowest first.
func Limits(nodes int, l Load, m Machine, c Costs) []Limit {
	n := float64(nodes)
	cores := m.Cores*m.Use - c.Peer*(n-1)
	perUser := l.Peak * (l.Calls*c.Call.Seconds() + l.Registrations*c.Registration.Seconds()) / 3600
	rate := l.Peak * l.Calls / 3600
	perUser += l.media(rate, m.Kernel, c.Media).Cores
	atIBCF := rate * l.trunkShare() * c.Trunk.Seconds() // one node has that of all users
	bytes := float64(m.Memory)*m.Use/garbage - float64(c.Process)
	everywhere := float64(processes * c.Subscriber)
	limits := []Limit{
		{"CPU", whole(n * cores / (partners*perUser + n*atIBCF))},
		{"memory", whole(bytes / (everywhere + float64(partners*c.User+c.Copy)/n))},
		{"phones at one front", whole(n * MaxFlows / partners)},
		{"subscribers of one cluster", MaxSubscribers},
	}
	limits = append(limits, l.limits(n, rate, m, c.Media)...)
	slices.SortStableFunc(limits, func(a, b Limit) int { return cmp.Compare(a.Subscribers, b.Subscribers) })
	return limits
}

// whole is a number of subscribers; what costs nothing has no end worth telling.
func whole(f float64) int { return int(min(max(f, 0), 1e15)) }

// Plan is what a number of subscribers takes.
type Plan struct {
	Subscribers   int     `json:"subscribers"`
	Calls         float64 `json:"calls_per_s"`         // at the peak
	Registrations float64 `json:"registrations_per_s"` // at the peak
	Cells         int     `json:"cells"`               // clusters; 0: no cluster of such machines serves anybody
	Nodes         int     `json:"nodes"`               // of each
	Limits        []Limit `json:"limits"`              // of each, the lowest first
	Media         Media   `json:"media"`               // of all clusters
}

// Capacity plans for subscribers: the smallest cluster with partners that can serve
// them, else as many as it takes of those that serve the most. A cluster may have
// as many nodes as most says, at least 3.
func Capacity(subscribers, most int, l Load, m Machine, c Costs) Plan {
	second := float64(subscribers) * l.Peak / 3600
	p := Plan{Subscribers: subscribers, Calls: second * l.Calls, Registrations: second * l.Registrations}
	p.Media = l.media(p.Calls, m.Kernel, c.Media)
	able := 0
	for nodes := 3; nodes <= most && able < subscribers; nodes++ {
		if limits := Limits(nodes, l, m, c); p.Limits == nil || limits[0].Subscribers > able {
			able, p.Nodes, p.Limits = limits[0].Subscribers, nodes, limits
		}
	}
	if able > 0 {
		p.Cells = (subscribers + able - 1) / able
	}
	return p
}
