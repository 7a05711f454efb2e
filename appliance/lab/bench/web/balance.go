package web

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/media/webcall/balance"
)

const (
	meanCall       = 2 * time.Second
	sampleInterval = 100 * time.Millisecond
)

// Spread is how one policy spread calls over three proxies.
type Spread struct {
	Policy   balance.Policy `json:"policy"`
	Rate     float64        `json:"calls_per_second"`
	Calls    int            `json:"calls"` // answered
	Failed   int            `json:"failed"`
	Variance float64        `json:"variance"`       // of the proxies' connections, averaged over time
	AnswerMS float64        `json:"answer_ms_mean"` // from the connection to the balancer until the OK
}

// MeasureSpread sends Poisson calls with exponential durations through one balancer,
// for d at each rate with each policy. Every policy gets the same calls.
func MeasureSpread(ctx context.Context, binary string, rates []float64, d time.Duration) (all []Spread, err error) {
	policies := balance.Policies()
	err = withCluster(ctx, binary, policies, func(c *localcluster.Cluster) error {
		for _, rate := range rates {
			for i, policy := range policies {
				s, err := measureSpread(ctx, c.Nodes[i], rate, d)
				if err != nil {
					return err
				}
				s.Policy, s.Rate = policy, rate
				all = append(all, s)
			}
		}
		return nil
	})
	return all, err
}

func measureSpread(ctx context.Context, balancer *localcluster.Node, rate float64, d time.Duration) (s Spread, err error) {
	running, stop := context.WithTimeout(ctx, d)
	defer stop()
	var wg sync.WaitGroup
	wg.Go(func() { s.Variance, err = meanVariance(running, balancer) })
	var mu sync.Mutex
	var delay time.Duration
	random := rand.New(rand.NewPCG(1, 0))
	for next := time.Now(); sleep(running, time.Until(next)) == nil && running.Err() == nil; {
		next = next.Add(time.Duration(random.ExpFloat64() / rate * float64(time.Second)))
		talk := time.Duration(random.ExpFloat64() * float64(meanCall))
		wg.Go(func() {
			began := time.Now()
			call, err := dial(ctx, balancer, 0)
			took := time.Since(began)
			if err == nil {
				_ = sleep(running, talk) // the end of the run ends the call
				err = call.HangUp()
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				s.Failed++
			} else {
				s.Calls, delay = s.Calls+1, delay+took
			}
		})
	}
	wg.Wait()
	s.AnswerMS = 1000 * delay.Seconds() / float64(max(s.Calls, 1))
	// The next balancer's poll is to find the proxies empty.
	return s, cmp.Or(err, sleep(ctx, time.Second))
}

// meanVariance samples the proxies' connections until ctx ends.
func meanVariance(ctx context.Context, n *localcluster.Node) (float64, error) {
	var sum, samples float64
	for sleep(ctx, sampleInterval) == nil {
		status, err := n.Admin.WebCalls(context.WithoutCancel(ctx))
		if err != nil {
			return 0, err
		}
		if status.Silent > 0 {
			continue
		}
		var mean, square float64
		for _, p := range status.Proxies {
			mean += float64(p.Connections) / float64(len(status.Proxies))
			square += float64(p.Connections*p.Connections) / float64(len(status.Proxies))
		}
		sum, samples = sum+square-mean*mean, samples+1
	}
	return sum / max(samples, 1), nil
}
