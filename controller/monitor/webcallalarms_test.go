package monitor

import (
	"testing"
	"time"

	"bellwether/controller/api"
)

func TestTheAlarmsOfAWebCallProxy(t *testing.T) {
	st, _ := proxyCluster(t, "", nil)
	var w webProxies
	for _, step := range []struct {
		second int64
		proxy  api.WebProxy
		want   string
	}{
		{0, api.WebProxy{Outage: "silent"}, ""},
		{29, api.WebProxy{Registration: "403"}, ""},
		{30, api.WebProxy{Registration: "403"}, "webcall_server_down:w1 web-call proxy w1: not registered: 403"},
		{31, api.WebProxy{Registration: "registered", Outage: "silent"}, "webcall_server_down:w1 web-call proxy w1: silent"},
		{32, api.WebProxy{Registration: "registered"}, ""},
		{33, api.WebProxy{Outage: "silent"}, ""},
		{70, api.WebProxy{NoMessages: "cdr.keep_days is 0", MessagesOff: true}, ""},
		{71, api.WebProxy{NoMessages: "full"}, "webcall_messages_refused:w1 web-call proxy w1 takes no messages: full"},
	} {
		now, got := time.Unix(step.second, 0), ""
		step.proxy.Worker = "w1"
		w.note(now, []api.WebProxy{step.proxy})
		for _, a := range w.alarms(now, st) {
			got += a.Code + " " + a.Text
		}
		if got != step.want {
			t.Errorf("at %d s: got %q, want %q", step.second, got, step.want)
		}
	}
}
