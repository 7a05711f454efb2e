// Package balance chooses the web-call proxy to which a page is redirected.
//
// A Balancer estimates the connections of each proxy: a poll sets the count, and
// each redirect adds one until the next poll. The package does not poll, issue
// tickets or know which proxies are up, and holds no sockets, goroutines or
// clocks, so the product and the simulation run the same code.
//
// A count is never negative, and is 0 for an unknown proxy. Equal seeds and equal
// calls give equal picks. Pick fails only when there is no candidate.
package balance

import (
	"math"
	"math/rand/v2"
)

// Policy is the rule by which a Balancer picks.
type Policy string

const (
	// LeastConnection picks the proxy with the lowest count.
	LeastConnection Policy = "least-connection"
	// WeightedRandom picks a proxy with a probability proportional to 1/(count+1).
	WeightedRandom Policy = "weighted-random"
	// TwoChoices draws two different proxies and picks the one with the lower count.
	TwoChoices Policy = "two-choices"
)

// Policies returns every policy, the default first.
func Policies() []Policy { return []Policy{LeastConnection, WeightedRandom, TwoChoices} }

// maxCount keeps a wild report from overflowing a count.
const maxCount = math.MaxInt32 - 1

// Balancer holds a connection count for each proxy. A Balancer is not safe for
// concurrent use.
type Balancer struct {
	policy Policy
	rng    *rand.Rand
	counts map[uint32]int
}

// New returns a Balancer that draws from rng, which must not be nil. An unknown
// policy acts as LeastConnection.
func New(p Policy, rng *rand.Rand) *Balancer {
	return &Balancer{policy: p, rng: rng, counts: make(map[uint32]int)}
}

// Report replaces the count of proxy by the polled number of connections.
func (b *Balancer) Report(proxy uint32, connections int) {
	b.counts[proxy] = min(max(connections, 0), maxCount)
}

// Add counts one redirect to proxy that another balancer made.
func (b *Balancer) Add(proxy uint32) { b.Report(proxy, b.counts[proxy]+1) }

// Count returns the estimated connections of proxy.
func (b *Balancer) Count(proxy uint32) int { return b.counts[proxy] }

// Forget drops the count of proxy.
func (b *Balancer) Forget(proxy uint32) { delete(b.counts, proxy) }

// Pick chooses among candidates, which are distinct, and counts the redirect.
// Ties are broken at random. Without candidates, ok is false.
func (b *Balancer) Pick(candidates []uint32) (proxy uint32, ok bool) {
	switch {
	case len(candidates) == 0:
		return 0, false
	case len(candidates) == 1:
		proxy = candidates[0]
	case b.policy == WeightedRandom:
		proxy = b.weightedRandom(candidates)
	case b.policy == TwoChoices:
		proxy = b.twoChoices(candidates)
	default:
		proxy = b.leastConnection(candidates)
	}
	b.Add(proxy)
	return proxy, true
}

// leastConnection breaks ties by reservoir sampling.
func (b *Balancer) leastConnection(candidates []uint32) (best uint32) {
	least, ties := math.MaxInt, 0
	for _, proxy := range candidates {
		switch count := b.counts[proxy]; {
		case count < least:
			best, least, ties = proxy, count, 1
		case count == least:
			if ties++; b.rng.IntN(ties) == 0 {
				best = proxy
			}
		}
	}
	return best
}

func (b *Balancer) weightedRandom(candidates []uint32) uint32 {
	total := 0.0
	for _, proxy := range candidates {
		total += b.weight(proxy)
	}
	u, last := b.rng.Float64()*total, len(candidates)-1
	for _, proxy := range candidates[:last] {
		if u -= b.weight(proxy); u < 0 {
			return proxy
		}
	}
	return candidates[last]
}

func (b *Balancer) weight(proxy uint32) float64 { return 1 / float64(b.counts[proxy]+1) }

// twoChoices gives a tie to the first draw, which is random.
func (b *Balancer) twoChoices(candidates []uint32) uint32 {
	n := len(candidates)
	i := b.rng.IntN(n)
	first, second := candidates[i], candidates[(i+1+b.rng.IntN(n-1))%n]
	if b.counts[second] < b.counts[first] {
		return second
	}
	return first
}
