package notify

import (
	"log/slog"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

func TestASuppressedAlarmIsOnlyANotice(t *testing.T) {
	for _, tt := range []struct {
		name            string
		suppressed      []bool
		webhook, syslog string
	}{
		{"it ends with its cause", []bool{true, true}, "", "<133><133>"},
		{"it outlives its cause", []bool{true, false, false}, "raised ended ", "<133><130><133>"},
		{"it has paged before", []bool{false, true, false, true}, "raised ended ", "<130><133>"},
	} {
		log := &Syslog{network: "udp"}
		s := New("n1", []Target{&kept{}, log}, slog.New(slog.DiscardHandler))
		a := alarm.OutOfSync.Alarm("s1", "n1", "")
		for _, a.Suppressed = range tt.suppressed {
			s.See("k", []api.Alarm{a}, "n1", nil, time.Now())
		}
		s.See("k", nil, "n1", nil, time.Now())
		var webhook, syslog string
		for _, m := range s.queues[0].waiting {
			webhook += m.Event + " "
		}
		for _, m := range s.queues[1].waiting {
			syslog += log.format(m.Message)[:5]
		}
		if webhook != tt.webhook || syslog != tt.syslog {
			t.Errorf("%s: got %q and %q, want %q and %q", tt.name, webhook, syslog, tt.webhook, tt.syslog)
		}
	}
}
