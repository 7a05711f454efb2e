package simulate

import "bellwether/media/webcall/erlang"

// Queues compares servers that each have a queue with servers that share one.
type Queues struct {
	Servers  int          `json:"servers"`
	Lambda   float64      `json:"lambda"`   // arrival rate, of all servers together
	Mu       float64      `json:"mu"`       // service rate of one server
	Separate erlang.Stats `json:"separate"` // one of the M/M/1 queues, with an equal share of Lambda
	Shared   erlang.Stats `json:"shared"`   // the M/M/c queue

	SeparateLqSum float64 `json:"separate_lq_sum"` // over all servers
	SeparateLSum  float64 `json:"separate_l_sum"`
	SeparateBusy  float64 `json:"separate_busy"` // 1 − P0
	SharedBusy    float64 `json:"shared_busy"`
}

// Queueing solves both arrangements. The limits and errors are those of erlang.MMc.
func Queueing(servers int, lambda, mu float64) (Queues, error) {
	shared, err := erlang.MMc(servers, lambda, mu)
	if err != nil {
		return Queues{}, err
	}
	n := float64(servers)
	separate, err := erlang.MM1(lambda/n, mu)
	if err != nil {
		return Queues{}, err
	}
	return Queues{
		Servers: servers, Lambda: lambda, Mu: mu, Separate: separate, Shared: shared,
		SeparateLqSum: n * separate.Lq, SeparateLSum: n * separate.L,
		SeparateBusy: 1 - separate.P0, SharedBusy: 1 - shared.P0,
	}, nil
}
