package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/visitor"
	"bellwether/media/webcall/balance"
)

// Cost is what bridged G.711 calls cost a gateway: the CPU time of all its processes, and
// the memory of the one that keeps the calls.
type Cost struct {
	Calls            int     `json:"calls"`
	CPUPercent       float64 `json:"cpu_percent_per_call"` // of a core, at 50 packets a second each way
	CallsPerCore     int     `json:"calls_per_core"`       // at 70 % load
	KBPerCall        float64 `json:"kb_per_call"`
	PacketsPerSecond float64 `json:"packets_per_second"` // that came back to each visitor; 50 if all keep up
	AnswerMSP50      float64 `json:"answer_ms_p50"`      // from the offer to the OK, by way of the balancer
}

// Gateway bridges calls to an agent that echoes.
type Gateway struct {
	Processes []int
	Bridge    int // the process that keeps the calls
	Dial      func(ctx context.Context, hz float64) (*visitor.Call, error)
}

// MeasureCost is Measure for a node with one proxy.
func MeasureCost(ctx context.Context, binary string, calls int, d time.Duration) (cost Cost, err error) {
	err = withCluster(ctx, binary, []balance.Policy{balance.LeastConnection}, func(c *localcluster.Cluster) (err error) {
		n := c.Nodes[0]
		workers := n.Processes("worker")
		if len(workers) != 1 {
			return errors.New("the node has no worker process")
		}
		cost, err = Gateway{
			Processes: append(n.Processes(""), n.PID()), Bridge: workers[0],
			Dial: func(ctx context.Context, hz float64) (*visitor.Call, error) { return dial(ctx, n, hz) },
		}.Measure(ctx, calls, d)
		return err
	})
	return cost, err
}

func (g Gateway) cpu() (sum time.Duration, err error) {
	for _, pid := range g.Processes {
		used, err := localcluster.CPU(pid)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

// Measure keeps calls up for a while. It fails if one of them has no sound.
func (g Gateway) Measure(ctx context.Context, count int, d time.Duration) (cost Cost, err error) {
	idle, err := localcluster.Memory(g.Bridge)
	if err != nil {
		return cost, err
	}
	var calls []*visitor.Call
	defer func() {
		for _, c := range calls {
			err = cmp.Or(err, c.HangUp())
		}
	}()
	var answers []time.Duration
	for i := range count {
		began := time.Now()
		c, err := g.Dial(ctx, float64(1000+20*(i%50)))
		if err != nil {
			return cost, fmt.Errorf("place call %d: %w", i+1, err)
		}
		calls, answers = append(calls, c), append(answers, time.Since(began))
	}
	heard, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var echoes errgroup.Group
	for _, c := range calls {
		echoes.Go(func() error { return c.Echo(heard) })
	}
	if err := echoes.Wait(); err != nil {
		return cost, err
	}
	packets := func() (sum uint64) {
		for _, c := range calls {
			sum += c.Packets()
		}
		return sum
	}
	before := packets()
	cpuBefore, errBefore := g.cpu()
	errSleep := sleep(ctx, d)
	cpu, errCPU := g.cpu()
	returned := float64(packets() - before)
	memory, errMemory := localcluster.Memory(g.Bridge)
	if err := errors.Join(errBefore, errSleep, errCPU, errMemory); err != nil {
		return cost, err
	}
	if returned == 0 || cpu == cpuBefore {
		return cost, errors.New("too little happened to measure; use more calls or more time")
	}
	// By packets, so that visitors who fall behind do not make the proxy look cheap.
	share := (cpu - cpuBefore).Seconds() / returned * 50
	slices.Sort(answers)
	return Cost{
		Calls: count, CPUPercent: 100 * share, CallsPerCore: int(0.7 / share), KBPerCall: float64(memory-idle) / 1000 / float64(count),
		PacketsPerSecond: returned / d.Seconds() / float64(count), AnswerMSP50: 1000 * answers[count/2].Seconds(),
	}, nil
}
