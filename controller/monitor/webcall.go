package monitor

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
)

// proxyTimeout is how long a web-call proxy has to answer a query.
const proxyTimeout = time.Second

// WebCalls queries all web-call proxies and merges the replies. A proxy whose group is
// not served, or that does not answer within a second, counts as silent.
func (mon *Monitor) WebCalls(ctx context.Context) api.WebCallStatus {
	return queryProxies(ctx, mon.cfg.Controller.State(), mon.cfg.Hub.Query, role.Ask, adminquery.WebCalls, role.None{})
}

// EndWebCall has the proxies end a call, or api.AllWebCalls. The result lists those calls.
func (mon *Monitor) EndWebCall(ctx context.Context, callID string) api.WebCallStatus {
	return queryProxies(ctx, mon.cfg.Controller.State(), mon.cfg.Hub.Query, role.Ask, adminquery.EndWebCall, callID)
}

func queryProxies[Q any](ctx context.Context, st *state.State, send role.Sender,
	ask role.Asker[Q, api.WebCallStatus], query role.Query[Q, api.WebCallStatus], request Q,
) api.WebCallStatus {
	ctx, cancel := context.WithTimeout(ctx, proxyTimeout)
	defer cancel()
	var workers []state.Worker
	for w := range st.Workers() {
		if w.Kind == state.WebCall {
			workers = append(workers, w)
		}
	}
	slices.SortFunc(workers, func(a, b state.Worker) int { return cmp.Compare(a.ID, b.ID) })

	parts := make([]api.WebCallStatus, len(workers))
	var wg sync.WaitGroup
	for i, w := range workers {
		if g, _ := st.Group(w.Group); g.Serving == "" {
			continue
		}
		wg.Go(func() {
			if part, err := ask(ctx, send.To(w.Group), query, request); err == nil {
				parts[i] = part
			}
		})
	}
	wg.Wait()

	all := api.WebCallStatus{Proxies: []api.WebProxy{}, Calls: []api.WebCall{}, Agents: []api.Agent{}}
	for i, part := range parts {
		if len(part.Proxies) != 1 {
			all.Silent++
			continue
		}
		proxy := part.Proxies[0]
		proxy.Worker = workers[i].ID // a label of metrics, which must be unique
		all.Proxies = append(all.Proxies, proxy)
		all.Calls = append(all.Calls, part.Calls...)
		if len(all.Agents) == 0 { // during a failover two proxies may list the agents
			all.Agents, all.Groups = append(all.Agents, part.Agents...), part.Groups
		}
	}
	slices.SortStableFunc(all.Calls, func(a, b api.WebCall) int { return a.Started.Compare(b.Started) })
	return all
}

func proxyDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"worker", "node"}, nil)
}

var (
	descWebConnections = proxyDesc("bellwether_webcall_connections", "Calls of any state at a web-call proxy: the load that balancers poll.")
	descWebQueued      = proxyDesc("bellwether_webcall_queued", "Callers queued for an agent at a web-call proxy.")
	descWebRedirects   = proxyDesc("bellwether_webcall_redirects_total", "Calls that came to a web-call proxy with a balancer's ticket.")
	descWebCalls       = proxyDesc("bellwether_webcall_calls_total", "Calls that a web-call proxy started.")
	descWebAnswered    = proxyDesc("bellwether_webcall_answered_total", "Calls of a web-call proxy that an agent answered.")
	descWebRefused     = proxyDesc("bellwether_webcall_refused_total", "Calls that a web-call proxy refused before they started: origin, token, limits.")
	descWebResumed     = proxyDesc("bellwether_webcall_resumed_total", "Calls that a page resumed at a web-call proxy.")
	descWebLoss        = proxyDesc("bellwether_webcall_loss_ratio", "Mean packet loss of a web-call proxy's established calls, 0 to 1; 0 without any.")
	descWebJitter      = proxyDesc("bellwether_webcall_jitter_seconds", "Mean interarrival jitter of a web-call proxy's established calls; 0 without any.")
	descWebMOS         = proxyDesc("bellwether_webcall_mos", "Mean estimated MOS of a web-call proxy's established calls, 1 to 4.5; 0 without any.")
	descWebNoSound     = proxyDesc("bellwether_webcall_no_sound_calls", "Calls of a web-call proxy without audio from the agent or the visitor; the means leave them out.")
	descWebRegistered  = proxyDesc("bellwether_webcall_registered", "1 while a web-call proxy is registered at the SIP system; absent if the proxy does not register.")
)

// collectWebCalls sends the metrics of every proxy that answers within proxyTimeout.
// As for other workers, the label node is the worker's own node, whoever serves the group.
func collectWebCalls(ch chan<- prometheus.Metric, st *state.State, send role.Sender) {
	for _, p := range queryProxies(context.Background(), st, send, role.AskOnce, adminquery.WebProxy, role.None{}).Proxies {
		w, _ := st.Worker(p.Worker)
		gauge := func(d *prometheus.Desc, v float64) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, w.ID, w.Node)
		}
		counter := func(d *prometheus.Desc, n uint64) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), w.ID, w.Node)
		}
		gauge(descWebConnections, float64(p.Connections))
		gauge(descWebQueued, float64(p.Queued))
		counter(descWebRedirects, p.Redirected)
		counter(descWebCalls, p.Started)
		counter(descWebAnswered, p.Answered)
		counter(descWebRefused, p.Refused)
		counter(descWebResumed, p.Resumed)
		gauge(descWebLoss, p.LossPercent/100)
		gauge(descWebJitter, p.JitterMS/1000)
		gauge(descWebMOS, p.MOS)
		gauge(descWebNoSound, float64(p.NoSound))
		collectWebhook(p.Webhook, gauge, counter)
		if p.Registration != "" {
			gauge(descWebRegistered, number(p.Registration == "registered"))
		}
	}
}
