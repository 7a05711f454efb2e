package monitor

import (
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
)

var (
	descSuppressed        = desc("alarm_suppressed", "1 for each alarm that pages nobody, because it is planned or follows from another.", "code", "subject", "node")
	descStandbySuppressed = desc("group_standby_suppressed", "1 while maintenance or another alarm explains why a worker's group may lack a standby in sync.", "worker", "kind")
)

// collectSuppressed sends what the alert rules leave out. A node without a leader may itself be
// cut off, and so suppresses nothing.
func (mon *Monitor) collectSuppressed(s sink, st *state.State, alarms []api.Alarm, now time.Time) {
	if _, led := mon.cfg.Controller.Leader(); !led {
		return
	}
	sent := map[string]bool{}
	for _, al := range alarms {
		if al.Suppressed && !sent[al.Key] {
			sent[al.Key] = true
			code, subject, _ := strings.Cut(al.Code, ":")
			s.gauge(descSuppressed, 1, code, subject, al.Node)
		}
	}
	facts := mon.timeline.facts(st, now)
	for w := range st.Workers() {
		if w.Kind.Is(state.Replicated) {
			s.gauge(descStandbySuppressed, number(cause.ExplainsStandby(alarms, facts, w)), w.ID, string(w.Kind))
		}
	}
}
