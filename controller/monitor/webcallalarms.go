package monitor

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/cscf/role"
)

const (
	webProxyInterval = 2 * time.Second
	missedPolls      = 15               // of the proxies, for one of the missed calls
	sipServerGrace   = 30 * time.Second // for a restart of the SIP server
)

// webProxies has what each web-call proxy last said, so that an alarm outlasts a failover.
type webProxies struct{ byWorker sync.Map }

type webProxyReport struct {
	api.WebProxy
	failingSince time.Time // of sipFailure
}

// sipFailure returns what is wrong between a proxy and its SIP server, or "".
func sipFailure(p api.WebProxy) string {
	if p.Outage != "" || p.Registration == "" || p.Registration == "registered" {
		return p.Outage
	}
	return "not registered: " + p.Registration
}

func (w *webProxies) note(now time.Time, proxies []api.WebProxy) {
	for _, p := range proxies {
		r := webProxyReport{WebProxy: p}
		if sipFailure(p) != "" {
			value, _ := w.byWorker.Load(p.Worker)
			before, _ := value.(webProxyReport)
			r.failingSince = cmp.Or(before.failingSince, now)
		}
		w.byWorker.Store(p.Worker, r)
	}
}

func (w *webProxies) alarms(now time.Time, st *state.State) (out []api.Alarm) {
	for id, value := range w.byWorker.Range {
		worker, exists := st.Worker(id.(string))
		if !exists {
			w.byWorker.Delete(id)
			continue
		}
		p := value.(webProxyReport)
		if s := p.Webhook; s.Late() {
			out = append(out, alarm.WebhookFailing.Alarm(worker.ID, worker.Node,
				fmt.Sprintf("the webhook at %s is %s; pending events of proxy %s: %d", s.Host, s.State(), worker.ID, s.Pending)))
		}
		if s := p.Mail; s.Error != "" {
			out = append(out, alarm.WebCallMailFailing.Alarm(worker.ID, worker.Node,
				fmt.Sprintf("visitors' messages are not mailed: %s; pending at proxy %s: %d", s.Error, worker.ID, s.Pending)))
		}
		if failure := sipFailure(p.WebProxy); failure != "" && now.Sub(p.failingSince) >= sipServerGrace {
			out = append(out, alarm.WebCallServerDown.Alarm(worker.ID, worker.Node, fmt.Sprintf("web-call proxy %s: %s", worker.ID, failure)))
		}
		if p.NoMessages != "" && !p.MessagesOff {
			out = append(out, alarm.WebCallMessagesRefused.Alarm(worker.ID, worker.Node, fmt.Sprintf("web-call proxy %s takes no messages: %s", worker.ID, p.NoMessages)))
		}
	}
	return out
}

func (mon *Monitor) pollWebProxies(ctx context.Context) {
	for polls := 0; ; polls++ {
		if polls%missedPolls == 1 && hasWebProxy(mon.cfg.Controller.State()) {
			mon.cfg.MissedOpen() // for Config.OldestMessage
		}
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(webProxyInterval):
			mon.webProxies.note(time.Now(), mon.WebProxies(ctx, role.AskOnce))
		}
	}
}
