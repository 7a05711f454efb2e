package fitness

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const trunkUnreachable = "trunk_unreachable"

const (
	// A comparison sends a provider four probes a second.
	tryEvery       = time.Second
	comparisonFor  = 6 * time.Second
	comparisonGap  = 10 * time.Second
	decisiveStreak = 3
	// retryEvery is how often a node that has lost a comparison tries again, if that can show a repair.
	retryEvery = 10 * time.Second
	// routeSettles is longer than the nodes take to see a change of all their routes.
	routeSettles = 3 * time.Second
)

// TrunkTry is how a node's own probes of a trunk's server fare in a comparison.
type TrunkTry struct {
	Trunk  string `cbor:"1,keyasint"`
	Streak int    `cbor:"2,keyasint"` // probes answered in a row; negative: lost in a row
}

// TrunkPath is what a node knows of a trunk without probing it.
type TrunkPath struct {
	Name    string
	Server  netip.AddrPort
	Silent  bool // it does not answer the requests from the trunks' address
	NoRoute bool // this node's kernel has no way to the server
	Spread  bool // every node relays its audio
}

// TrunkSight is what a node knows about the trunks at one moment.
type TrunkSight struct {
	Now    time.Duration
	Trunks []TrunkPath

	Holds    bool // it holds the trunks' address
	Home     bool // that address is its own
	Compares bool // it is one of the nodes with which the holder compares itself

	OfHolder, OfOthers []TrunkTry
}

// TrunkWatch decides whether a node is worse placed for the trunks than another. When a trunk
// falls silent, the holder of the trunks' address and two other nodes probe its server. A provider
// that is down answers none of them, so nothing moves.
// The zero value is ready for use.
type TrunkWatch struct {
	trunks map[string]*trunkWatch
}

type trunkWatch struct {
	streak  int
	nextTry time.Duration
	until   time.Duration // the end of the last comparison that this node began; 0: none
	told    bool          // the other nodes are to know the streak

	routed, unrouted time.Duration // when the node last had a route, and last had none
	routeless        bool          // the trunk has left this node for lack of a route, or should

	outdone   bool // the same, because another node was answered
	outdoneAt time.Duration
	blocked   bool          // its probes from its own address have shown the fault, so they can show the repair too
	trial     time.Duration // after which a fault that they do not show is taken for over
}

// Tried takes the result of a probe that See has asked for. own is that of the probe from the
// node's own address, which the holder may send beside one by the way of calls.
func (w *TrunkWatch) Tried(trunk string, answered, own bool) {
	t := w.trunks[trunk]
	if t == nil {
		return
	}
	if answered {
		t.streak = max(t.streak, 0) + 1
	} else {
		t.streak = min(t.streak, 0) - 1
	}
	repaired := t.blocked && own
	t.outdone, t.blocked = t.outdone && !repaired, !own
}

// See takes the next sight, and returns the reading and the trunks to probe now.
func (w *TrunkWatch) See(s TrunkSight) (r TrunkReading, probe []string) {
	known := w.trunks
	w.trunks = make(map[string]*trunkWatch, len(s.Trunks))
	// Once another node looks better off, all trunks are compared, so that no move trades one for another.
	disputed := false
	for _, p := range s.Trunks {
		t := known[p.Name]
		if t == nil {
			t = &trunkWatch{routed: s.Now}
		}
		w.trunks[p.Name] = t
		t.begin(s, p)
		disputed = disputed || s.Now < t.until && t.streak < 0 && best(s.OfOthers, p.Name) > 0
	}
	for _, p := range s.Trunks {
		t := w.trunks[p.Name]
		asked := s.Compares && slices.ContainsFunc(s.OfHolder, func(o TrunkTry) bool { return o.Trunk == p.Name })
		compared := s.Now < t.until || disputed || asked
		if !compared {
			t.streak = 0
		}
		t.told = asked || disputed || t.streak < 0
		if t.due(s.Now, compared) {
			probe = append(probe, p.Name)
		}
		r = t.judge(s, p, r)
	}
	return r, probe
}

// begin starts and ends the holder's comparison.
func (t *trunkWatch) begin(s TrunkSight, p TrunkPath) {
	switch {
	case !s.Holds: // it begins at once when it has the address again
		t.until = 0
	case !p.Silent || t.streak > 0:
		t.until = min(t.until, s.Now)
	case t.until == 0 || s.Now >= t.until+comparisonGap:
		t.until = s.Now + comparisonFor
	}
}

// due reports whether to probe now, and notes that.
func (t *trunkWatch) due(now time.Duration, compared bool) bool {
	switch {
	case compared && now >= t.nextTry, t.outdone && t.blocked && now >= t.nextTry+retryEvery:
		t.nextTry = now + tryEvery
		return true
	}
	return false
}

// judge adds what is wrong with one trunk to a reading.
func (t *trunkWatch) judge(s TrunkSight, p TrunkPath, r TrunkReading) TrunkReading {
	others := max(best(s.OfOthers, p.Name), best(s.OfHolder, p.Name))
	t.compare(s, p, others)
	if p.NoRoute {
		t.unrouted = s.Now
	} else {
		t.routed = s.Now
	}
	t.routeless = p.NoRoute && (t.routeless || (s.Holds && p.Silent || p.Spread) && s.Now-t.routed >= routeSettles)
	unrouted := t.unrouted > 0 && s.Now-t.unrouted < routeSettles
	switch {
	case r.Trunk != "":
	case (s.Holds || s.Home) && (t.outdone || t.routeless), p.Spread && t.routeless:
		return TrunkReading{Trunk: p.Name, Server: p.Server, NoRoute: t.routeless, OwnAnswered: !t.blocked}
	case t.outdone, unrouted, t.streak < 0 && others > 0:
		r.Suspected = true
	}
	return r
}

// compare decides whether another node has outdone this one, whose best streak is others.
func (t *trunkWatch) compare(s TrunkSight, p TrunkPath, others int) {
	switch {
	case !t.outdone && s.Holds && p.Silent && t.streak <= -decisiveStreak && others >= decisiveStreak:
		if s.Now-t.outdoneAt > 2*lastTrialAfter {
			t.trial = 0
		}
		t.outdone, t.outdoneAt, t.trial = true, s.Now, nextTrial(t.trial)
	case p.Silent: // while no node can carry it, none gets the trunk a second time
	case s.Holds, !t.blocked && s.Now-t.outdoneAt >= t.trial:
		t.outdone = false
	}
}

func best(tries []TrunkTry, trunk string) (streak int) {
	for _, t := range tries {
		if t.Trunk == trunk {
			streak = max(streak, t.Streak)
		}
	}
	return streak
}

// Tries returns what the other nodes are to know.
func (w *TrunkWatch) Tries() (tries []TrunkTry) {
	for _, name := range slices.Sorted(maps.Keys(w.trunks)) {
		if t := w.trunks[name]; t.told {
			tries = append(tries, TrunkTry{name, t.streak})
		}
	}
	return tries
}

// TrunkReading says whether a node fails to reach a trunk that another node may reach.
type TrunkReading struct {
	Trunk   string // "": it does not, or that concerns nobody
	Server  netip.AddrPort
	NoRoute bool
	// OwnAnswered says that the server does answer the node's own address.
	OwnAnswered bool
	// Suspected says that the trunks are better kept away from it.
	Suspected bool
}

func (r TrunkReading) judge(node string) (Part, []fault) {
	text := fmt.Sprintf("trunk %s does not answer node %s at %s, but answers another node", r.Trunk, node, r.Server)
	switch {
	case r.NoRoute:
		text = fmt.Sprintf("node %s has no route to trunk %s at %s", node, r.Trunk, r.Server)
	case r.OwnAnswered:
		text = fmt.Sprintf("trunk %s at %s answers the own address of node %s, but not the trunks' address there", r.Trunk, r.Server, node)
	case r.Trunk == "" && r.Suspected:
		return Trunk, []fault{suspicion(Warning)}
	case r.Trunk == "":
		return Trunk, nil
	}
	return Trunk, []fault{{Finding: Finding{Level: Warning, Code: trunkUnreachable, Text: text}}}
}

// ShedsTrunks reports whether the node of r is to give the trunks' address to the node of to.
func (r Report) ShedsTrunks(to Report) bool {
	worst := r.Worst(Trunk)
	return worst.Level > OK && !worst.Ending && to.Suspected(Trunk, Link, Front) == OK
}
