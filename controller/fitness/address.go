package fitness

import (
	"net/netip"
	"time"
)

// Loss is how badly the probes of a SIP port have lately fared. A lost probe adds 2 and an
// answered one takes 1 away, so it grows if more than a third are lost.
type Loss uint8

// The steps of a Loss.
const (
	answering  Loss = 2 // up to this, the port answers
	Unprobed   Loss = 3 // the value before the first probe
	doubtful   Loss = 6
	unanswered Loss = 14
	TotalLoss  Loss = 16
)

// After returns the loss after one more probe.
func (l Loss) After(answered bool) Loss {
	if answered {
		return max(l, 1) - 1
	}
	return min(l+2, TotalLoss)
}

// Answers reports whether the port is known to work.
func (l Loss) Answers() bool { return l <= answering }

// Doubtful reports whether more probes were lost than a failover or a bad moment explains.
func (l Loss) Doubtful() bool { return l >= doubtful }

// Alike reports whether two losses lead to the same verdicts.
func (l Loss) Alike(o Loss) bool {
	return l.Answers() == o.Answers() && l.Doubtful() == o.Doubtful() && (l >= unanswered) == (o >= unanswered)
}

// Port is where phones reach a node: by UDP, or by a connection.
type Port struct {
	At     netip.AddrPort `cbor:"1,keyasint"`
	Stream bool           `cbor:"2,keyasint,omitempty"`
}

func (p Port) String() string {
	if p.Stream {
		return p.At.String() + " (TCP)"
	}
	return p.At.String() + " (UDP)"
}

// Like reports whether two ports serve the same phones at their addresses.
func (p Port) Like(o Port) bool {
	return p.At.Addr().Is4() == o.At.Addr().Is4() && p.Stream == o.Stream && (!p.Stream || p.At.Port() == o.At.Port())
}

// Probe is what a node has found out about a SIP port of a node, which may be itself.
type Probe struct {
	Node string `cbor:"1,keyasint"` // that should answer
	Port Port   `cbor:"2,keyasint"`
	Loss Loss   `cbor:"3,keyasint,omitempty"`
	Ever bool   `cbor:"4,keyasint,omitempty"` // it has answered this prober
	// Steady says that it has answered more probes in a row than a lossy link lets through by luck.
	Steady bool `cbor:"5,keyasint,omitempty"`
}

// Reach is a node's verdict on whether SIP gets through to it.
type Reach uint8

// The verdicts, the best first.
const (
	Reached   Reach = iota
	Suspected       // probes are being lost
	Unproven        // it was unreached, and nothing shows that this is over; an operator may still try it
	Unreached
)

const (
	// othersAnswerFor is how long another node must have answered to be better off.
	othersAnswerFor = 5 * time.Second
	// A node that cannot show a repair gets its address back on trial, each time four times later.
	firstTrialAfter, lastTrialAfter = time.Minute, time.Hour
	// A firewall may close the spare port for good, so a node whose spare fails gets one trial.
	blockedTrialAfter = 15 * time.Minute
	// handoverFor is how long the groups may take to follow the addresses.
	handoverFor = 10 * time.Second
)

func nextTrial(last time.Duration) time.Duration {
	return min(max(4*last, firstTrialAfter), lastTrialAfter)
}

// AddressSight is what the other nodes' probes say about those ports of a node that are alike.
type AddressSight struct {
	Now   time.Duration
	Holds bool          // it holds a service address; otherwise the probes go to its spare port
	Grace time.Duration // in which the network may still lead a moved address to its last holder

	Probed bool
	Loss   Loss // the least of all its ports and probers

	OthersAnswer bool // some other node does
	Busy         bool // it has so much to do that it may lose probes by itself
}

// AddressWatch decides whether a node is to give up its addresses because SIP does not get through
// to it. The zero value is that of a node that is reached.
type AddressWatch struct {
	holds       bool
	since       time.Duration // when holds changed
	othersSince time.Duration // since when another node answers
	probed      time.Duration // when it last had a prober

	answered bool // since holds changed
	failed   bool
	blocked  bool          // its spare port has shown the fault, so it can show the repair too
	trial    time.Duration // after which a fault that the spare port does not show is taken for over
}

// See takes the next sight.
func (w *AddressWatch) See(s AddressSight) Reach {
	if !s.OthersAnswer {
		w.othersSince = s.Now
	}
	if s.Probed {
		w.probed = s.Now
	}
	if s.Holds != w.holds {
		w.holds, w.since, w.answered, w.blocked = s.Holds, s.Now, false, false
		if w.failed && !s.Holds {
			w.trial = nextTrial(w.trial)
		}
	}
	if s.Holds {
		return w.holding(s)
	}
	return w.away(s)
}

func (w *AddressWatch) holding(s AddressSight) Reach {
	losing := s.Probed && s.Loss.Doubtful() && s.OthersAnswer && !s.Busy
	settled := w.answered || s.Now-w.since >= s.Grace
	switch {
	case s.Probed && s.Loss.Answers():
		w.answered, w.failed, w.trial = true, false, 0
	case s.Now-max(w.probed, w.since) >= handoverFor: // it is judged as a lone node is
		w.failed = false
	case losing && settled && s.Loss >= unanswered && s.Now-w.othersSince >= othersAnswerFor:
		w.failed = true
		return Unreached
	case w.failed:
		return Unproven
	case losing:
		return Suspected
	}
	return Reached
}

func (w *AddressWatch) away(s AddressSight) Reach {
	repaired := w.blocked && s.Probed && s.Loss.Answers()
	w.blocked = w.blocked || s.Probed && s.Loss >= unanswered
	away := s.Now - w.since
	trialDue := !w.blocked && away >= w.trial || w.trial == firstTrialAfter && away >= blockedTrialAfter
	switch {
	case !w.failed, repaired, trialDue:
		w.failed = false
		return Reached
	case away < handoverFor:
		return Unreached
	}
	return Unproven
}

// Banished reports whether the node has given up its addresses, and has yet to show a repair.
func (w *AddressWatch) Banished() bool { return w.failed && !w.holds }
