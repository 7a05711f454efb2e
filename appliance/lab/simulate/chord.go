package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"bellwether/ha/chord"
	"bellwether/ha/chord/sim"
)

// Limits of ChordSetup.Nodes.
const (
	MinChordNodes = 32
	MaxChordNodes = 5000
)

// ChordSetup sizes the experiments of Chord.
type ChordSetup struct {
	Nodes      int    `json:"nodes"`
	LargeNodes int    `json:"large_nodes"` // of the second ring without successor lists
	Steps      int    `json:"steps"`       // of churn
	Lookups    int    `json:"lookups"`     // in each ring
	Seed       uint64 `json:"seed"`
}

// StandardChord is the setup of the published figures.
var StandardChord = ChordSetup{Nodes: 1000, LargeNodes: 4096, Steps: 100_000, Lookups: 10_000, Seed: 1}

// ChordResult is what package chord does in a simulated network. Peers have one virtual
// node each, but for the last two figures.
type ChordResult struct {
	ChordSetup
	HopsMean              float64 `json:"hops_mean"`               // to the owner; r = 20, and lists may answer
	IntermediateHops      float64 `json:"intermediate_hops"`       // before the owner; r = 1
	IntermediateHopsLarge float64 `json:"intermediate_hops_large"` // the same with LargeNodes

	// After a fifth of the nodes died at once; r = 8.
	LookupsRightPercent float64 `json:"lookups_right_percent"`
	RoundsToIdeal       int     `json:"rounds_to_ideal"`

	// The invariants are checked after each step that changes a member or a successor.
	InvariantChecks     int    `json:"invariant_checks"`
	InvariantViolations int    `json:"invariant_violations"` // the sum of the next two
	GrowthViolations    int    `json:"growth_violations"`    // from 9 to Nodes; r = 8
	ChurnViolations     int    `json:"churn_violations"`     // up to 16 nodes; r = 2, 3 and 4
	FirstViolation      string `json:"first_violation,omitempty"`

	// Of five peers with 64 virtual nodes, grown from one.
	UsersMaxOverMean  float64 `json:"users_max_over_mean"`
	RegistrationsLost int     `json:"registrations_lost"` // when two die at once, summed over all pairs
}

// settleRounds is how long a ring may take to become ideal.
const settleRounds = 100

// Chord runs the experiments. It fails for a setup out of range, and for a ring that does
// not become ideal.
func Chord(s ChordSetup) (ChordResult, error) {
	r := ChordResult{ChordSetup: s}
	if min(s.Nodes, s.LargeNodes) < MinChordNodes || max(s.Nodes, s.LargeNodes) > MaxChordNodes || min(s.Steps, s.Lookups) < 1 || max(s.Steps, s.Lookups) > 10_000_000 {
		return r, fmt.Errorf("%w: a ring has %d to %d nodes, and there are 1 to 10,000,000 steps and lookups", ErrChordSetup, MinChordNodes, MaxChordNodes)
	}
	for _, experiment := range []func() error{r.hops, r.growAndKill, r.churn, r.fivePeers} {
		if err := experiment(); err != nil {
			return r, err
		}
	}
	r.InvariantViolations = r.GrowthViolations + r.ChurnViolations
	return r, nil
}

// ErrChordSetup means that a ChordSetup is out of range.
var ErrChordSetup = errors.New("out of range")

// fingerRounds fill the fingers of the largest ring.
const fingerRounds = 20

// meanHops returns the mean number of hops to the owner in an ideal ring.
func (r *ChordResult) meanHops(nodes int, cfg chord.Config) (float64, error) {
	w := sim.New(cfg, r.Seed)
	for size := 2; size < nodes; size *= 2 { // without fingers a join would walk half the ring
		w.Grow(size)
		w.Run(3 * chord.RoundTicks)
	}
	w.Grow(nodes)
	w.Run(fingerRounds * chord.RoundTicks)
	if _, err := w.Settle(settleRounds); err != nil {
		return 0, err
	}
	hops := 0
	for i := range r.Lookups {
		key := chord.Hash(user(i))
		found := w.Lookup(w.Any(), key)
		if found.Owner != w.Owner(key) {
			return 0, fmt.Errorf("look up %s in an ideal ring: got %v, %v", user(i), found.Owner, found.Err)
		}
		hops += len(found.Path)
	}
	return float64(hops) / float64(r.Lookups), nil
}

func user(i int) string { return fmt.Sprintf("sip:%d@example.org", i) }

func (r *ChordResult) hops() error {
	var errs [3]error
	r.HopsMean, errs[0] = r.meanHops(r.Nodes, chord.Config{VirtualNodes: 1, Successors: 20, ListsAnswer: true})
	r.IntermediateHops, errs[1] = r.meanHops(r.Nodes, chord.Config{VirtualNodes: 1, Successors: 1})
	r.IntermediateHopsLarge, errs[2] = r.meanHops(r.LargeNodes, chord.Config{VirtualNodes: 1, Successors: 1})
	r.IntermediateHops--
	r.IntermediateHopsLarge--
	return cmp.Or(errs[:]...)
}

// checked returns an ideal ring of successors+1 nodes that counts its violations.
func (r *ChordResult) checked(successors int, violations *int) (*sim.Network, error) {
	w := sim.New(chord.Config{VirtualNodes: 1, Successors: successors}, r.Seed)
	w.Grow(successors + 1)
	_, err := w.Settle(settleRounds)
	w.Watch(func(err error) {
		if r.InvariantChecks++; err != nil {
			*violations++
			r.FirstViolation = cmp.Or(r.FirstViolation, err.Error())
		}
	})
	return w, err
}

func (r *ChordResult) growAndKill() error {
	w, err := r.checked(8, &r.GrowthViolations)
	if err != nil {
		return err
	}
	for size := 16; size < r.Nodes; size *= 2 {
		w.Grow(size)
		w.Run(3 * chord.RoundTicks)
	}
	w.Grow(r.Nodes)
	w.Watch(nil) // so many deaths at once may leave a node without a successor
	w.Run(fingerRounds * chord.RoundTicks)
	victims := slices.Clone(w.Live())
	w.Rand.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
	w.Kill(victims[:r.Nodes/5]...)

	// All lookups begin in the moment of the deaths, and their time counts.
	type lookup struct {
		from *sim.Peer
		key  chord.ID
		seq  uint64
	}
	lookups := make([]lookup, r.Lookups)
	for i := range lookups {
		p, key := w.Any(), chord.Hash(user(i))
		lookups[i] = lookup{p, key, p.Lookup(w.Now(p), key)}
		w.Flush(p)
	}
	r.RoundsToIdeal, err = w.Settle(settleRounds)
	right := 0
	for _, l := range lookups {
		if w.Await(l.from, l.seq).Owner == w.Owner(l.key) {
			right++
		}
	}
	r.LookupsRightPercent = 100 * float64(right) / float64(r.Lookups)
	return err
}

func (r *ChordResult) churn() error {
	for successors := 2; successors <= 4; successors++ {
		w, err := r.checked(successors, &r.ChurnViolations)
		if err == nil {
			w.Churn(r.Steps, 16)
			_, err = w.Settle(settleRounds)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *ChordResult) fivePeers() error {
	const users = 2000
	for pair := range 25 {
		if pair/5 <= pair%5 {
			continue
		}
		w := sim.New(chord.Config{VirtualNodes: 64, Successors: 8}, r.Seed)
		for i := range users {
			if i%(users/5) == 0 {
				w.Grow(1 + 5*i/users)
				w.Run(chord.RoundTicks)
			}
			if err := w.Put(user(i), chord.Record{Value: []byte("contact")}); err != nil {
				return fmt.Errorf("register %s: %w", user(i), err)
			}
		}
		for _, p := range w.Live() {
			owned, _ := p.Keys()
			r.UsersMaxOverMean = max(r.UsersMaxOverMean, float64(owned)/(users/5))
		}
		w.Kill(w.Live()[pair/5], w.Live()[pair%5])
		for i := range users {
			if records, _ := w.Get(user(i)); len(records) == 0 {
				r.RegistrationsLost++
			}
		}
	}
	return nil
}
