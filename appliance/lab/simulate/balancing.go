package simulate

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"bellwether/media/webcall/balance"
	"bellwether/media/webcall/erlang"
)

// The constants of the model of Balancing.
const (
	MeanService  = 120 * time.Second
	PollInterval = 500 * time.Second
	warmUp       = 0.1 // the share of a run that is not measured
)

// The limits of a Scenario.
const (
	MaxServers   = 100
	MaxBalancers = 100
	MaxRuns      = 1000
	MinDuration  = time.Hour
	MaxDuration  = 10_000 * time.Hour
	// MaxWork bounds the processor time: the expected calls and polls of all runs,
	// each times the counts that the call or poll reads or writes.
	MaxWork = 1e9
)

// Update is how a balancer learns the connections of the servers.
type Update string

const (
	// Ideal knows the true counts at every moment.
	Ideal Update = "ideal"
	// Poll knows only the counts of the latest poll.
	Poll Update = "poll"
	// PollPlusOne adds each redirect to the counts of the latest poll, as the product does.
	PollPlusOne Update = "poll+1"
)

// Method is a policy and the counts that the policy works on.
type Method struct {
	Policy balance.Policy `json:"policy"`
	Update Update         `json:"update"`
}

// Methods returns the methods to compare: least-connection with ideal counts and
// with plain polling, then every policy as the product runs the policy.
func Methods() []Method {
	methods := []Method{{balance.LeastConnection, Ideal}, {balance.LeastConnection, Poll}}
	for _, p := range balance.Policies() {
		methods = append(methods, Method{p, PollPlusOne})
	}
	return methods
}

// Scenario is a system to simulate. Calls arrive as a Poisson process, each at a
// random balancer, which dispatches the call at once. A server serves one call at
// a time, first come, first served, for an exponential time of MeanService. All
// balancers poll at the same moment, every PollInterval.
type Scenario struct {
	Servers   int           `json:"servers"`
	Rho       float64       `json:"rho"` // utilisation, above 0 and below 1
	Balancers int           `json:"balancers"`
	Share     bool          `json:"share"` // whether a balancer counts the redirects of the others
	Runs      int           `json:"runs"`
	Duration  time.Duration `json:"duration_ns"` // of a run, in virtual time
	Seed      uint64        `json:"seed"`
}

// Validate returns an error if s is outside the limits. The error wraps
// erlang.ErrUnstable if Rho is 1 or more.
func (s Scenario) Validate() error {
	switch {
	case s.Servers < 1 || s.Servers > MaxServers:
		return fmt.Errorf("simulate balancing: %d servers is not from 1 to %d", s.Servers, MaxServers)
	case s.Balancers < 1 || s.Balancers > MaxBalancers:
		return fmt.Errorf("simulate balancing: %d balancers is not from 1 to %d", s.Balancers, MaxBalancers)
	case s.Runs < 1 || s.Runs > MaxRuns:
		return fmt.Errorf("simulate balancing: %d runs is not from 1 to %d", s.Runs, MaxRuns)
	case s.Duration < MinDuration || s.Duration > MaxDuration:
		return fmt.Errorf("simulate balancing: duration %v is not from %gh to %gh",
			s.Duration, MinDuration.Hours(), MaxDuration.Hours())
	case math.IsNaN(s.Rho) || s.Rho <= 0:
		return fmt.Errorf("simulate balancing: utilisation %g is not above 0 and below 1", s.Rho)
	case s.Rho >= 1:
		return fmt.Errorf("simulate balancing: utilisation %g: %w", s.Rho, erlang.ErrUnstable)
	}
	perSecond := s.arrivalRate()*float64(s.Servers+s.Balancers) + float64(s.Servers*s.Balancers)/PollInterval.Seconds()
	if work := perSecond * s.Duration.Seconds() * float64(s.Runs); work > MaxWork {
		return fmt.Errorf("simulate balancing: runs times duration is %.3g times the limit for this system", work/MaxWork)
	}
	return nil
}

// arrivalRate is in calls a second.
func (s Scenario) arrivalRate() float64 { return s.Rho * float64(s.Servers) / MeanService.Seconds() }

// Outcome is what a Method achieves, over all runs but for the first tenth of each.
type Outcome struct {
	Method
	Variance float64 `json:"variance"`          // of the servers' connections, averaged over time
	MeanWait float64 `json:"mean_wait_seconds"` // from arrival to the start of service
	Calls    int     `json:"calls"`             // that MeanWait is the mean of
}

// Balancing simulates m in s. With one seed, every method meets the same calls.
// The errors are those of s.Validate and of ctx.
func Balancing(ctx context.Context, s Scenario, m Method) (Outcome, error) {
	if err := s.Validate(); err != nil {
		return Outcome{}, err
	}
	o := Outcome{Method: m}
	for i := range uint64(s.Runs) {
		if err := ctx.Err(); err != nil {
			return Outcome{}, fmt.Errorf("simulate balancing: %w", err)
		}
		r := newRun(s, m, i)
		r.simulate()
		o.Variance += r.varianceIntegral / (r.end - r.measureFrom) / float64(s.Runs)
		o.MeanWait += r.totalWait
		o.Calls += r.calls
	}
	o.MeanWait /= float64(max(o.Calls, 1))
	return o, nil
}

// A run is one replication. Times are in seconds.
type run struct {
	Scenario
	update     Update
	traffic    *rand.Rand
	balancers  []*balance.Balancer
	candidates []uint32
	departures [][]float64 // for each server, when each call will leave, in order

	now, measureFrom, end float64
	sum, sumOfSquares     int // of the servers' connections

	varianceIntegral, totalWait float64
	calls                       int
}

func newRun(s Scenario, m Method, index uint64) *run {
	seeds := rand.New(rand.NewPCG(s.Seed, index))
	stream := func() *rand.Rand { return rand.New(rand.NewPCG(seeds.Uint64(), seeds.Uint64())) }
	r := &run{
		Scenario: s, update: m.Update, traffic: stream(), departures: make([][]float64, s.Servers),
		measureFrom: warmUp * s.Duration.Seconds(), end: s.Duration.Seconds(),
	}
	for range s.Balancers {
		r.balancers = append(r.balancers, balance.New(m.Policy, stream()))
	}
	for server := range uint32(s.Servers) {
		r.candidates = append(r.candidates, server)
	}
	return r
}

func (r *run) simulate() {
	rate := r.arrivalRate()
	arrival, poll := r.traffic.ExpFloat64()/rate, PollInterval.Seconds()
	for {
		server, departure := r.nextDeparture()
		r.advance(min(arrival, poll, departure, r.end))
		switch r.now {
		case r.end:
			return
		case departure:
			r.setQueue(server, r.departures[server][1:])
		case poll:
			for _, b := range r.balancers {
				r.poll(b)
			}
			poll += PollInterval.Seconds()
		default:
			r.arrive()
			arrival += r.traffic.ExpFloat64() / rate
		}
	}
}

func (r *run) nextDeparture() (server uint32, at float64) {
	at = math.Inf(1)
	for i, queue := range r.departures {
		if len(queue) > 0 && queue[0] < at {
			server, at = uint32(i), queue[0]
		}
	}
	return server, at
}

// advance moves the clock and integrates the variance, which is constant between events.
func (r *run) advance(to float64) {
	if to > r.measureFrom {
		variance := float64(r.Servers*r.sumOfSquares-r.sum*r.sum) / float64(r.Servers*r.Servers)
		r.varianceIntegral += variance * (to - max(r.now, r.measureFrom))
	}
	r.now = to
}

func (r *run) setQueue(server uint32, queue []float64) {
	before, after := len(r.departures[server]), len(queue)
	r.departures[server] = queue
	r.sum += after - before
	r.sumOfSquares += after*after - before*before
}

func (r *run) poll(b *balance.Balancer) {
	for server, queue := range r.departures {
		b.Report(uint32(server), len(queue))
	}
}

func (r *run) arrive() {
	server := r.dispatch(r.balancers[r.traffic.IntN(r.Balancers)])
	queue, start := r.departures[server], r.now
	if len(queue) > 0 {
		start = queue[len(queue)-1]
	}
	r.setQueue(server, append(queue, start+r.traffic.ExpFloat64()*MeanService.Seconds()))
	if r.now >= r.measureFrom {
		r.totalWait += start - r.now
		r.calls++
	}
}

func (r *run) dispatch(b *balance.Balancer) uint32 {
	if r.update == Ideal {
		r.poll(b)
	}
	server, _ := b.Pick(r.candidates) // there is at least one server
	switch {
	case r.update == Poll:
		b.Report(server, b.Count(server)-1) // plain polling does not count the redirect
	case r.update == PollPlusOne && r.Share:
		for _, other := range r.balancers {
			if other != b {
				other.Add(server)
			}
		}
	}
	return server
}
