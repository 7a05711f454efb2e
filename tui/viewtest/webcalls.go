package viewtest

import (
	"time"

	"bellwether/controller/api"
)

// WebCalls are two web-call proxies at Now, with calls in several states and a queue,
// and their agent groups.
func WebCalls() (api.WebCallStatus, []api.AgentGroup) {
	agent := func(user string) string { return "sip:" + user + "@pbx.example.org" }
	ago := func(seconds time.Duration) time.Time { return Now.Add(-seconds * time.Second) }
	sales := api.NewAgentGroup("sales", agent("1001"), agent("1002"))
	sales.Presence, sales.Hours, sales.Timezone = true, "mon-sat 08:00-20:00", "Europe/Berlin"
	support := api.NewAgentGroup("support", agent("2001"), agent("2002"))
	support.Strategy, support.Direct = "round-robin", true
	return api.WebCallStatus{
		Proxies: []api.WebProxy{
			{Worker: "w1", Serving: "w1", Node: "n1", URL: "https://192.0.2.101:8443/", Registration: "registered", Connections: 3, Queued: 1,
				Redirected: 412, Started: 415, Answered: 388, Refused: 2, Resumed: 5, LossPercent: 0.1, JitterMS: 4, MOS: 4.4},
			{Worker: "w2", Serving: "w2", Node: "n2", URL: "https://192.0.2.102:8443/", Registration: "registered", Connections: 3, Queued: 1,
				Redirected: 409, Started: 409, Answered: 391, Resumed: 3, LossPercent: 6.5, JitterMS: 48, MOS: 3.0},
		},
		Calls: []api.WebCall{
			{CallID: "c1", Worker: "w1", Group: "sales", From: "Ann Lee", Subject: "Order 4711", Agent: agent("1001"), State: "established",
				Started: ago(312), Codec: "PCMU", LossPercent: 0.1, JitterMS: 4, MOS: 4.4},
			{CallID: "c2", Worker: "w2", Group: "sales", From: "Bob", Subject: "Prices", Agent: agent("1002"), State: "established",
				Started: ago(95), Codec: "PCMA", LossPercent: 6.5, JitterMS: 48, MOS: 3.0},
			{CallID: "c3", Worker: "w1", Group: "sales", From: "Carol", Subject: "Delivery date", State: "queued", Position: 1, Started: ago(41)},
			{CallID: "c4", Worker: "w2", Group: "support", From: "Dave", Agent: agent("2001"), State: "established", Hold: true,
				Started: ago(30), Codec: "PCMU"},
			{CallID: "c5", Worker: "w2", Group: "sales", From: "Erin", State: "queued", Position: 2, Started: ago(12)},
			{CallID: "c6", Worker: "w1", Group: "support", From: "Frank", Subject: "Cannot log in", Agent: agent("2002"), State: "waiting",
				Started: ago(3)},
		},
		Groups: []api.GroupAvailability{{Name: "sales", Availability: api.GroupBusy}, {Name: "support", Availability: api.GroupBusy}},
		Agents: []api.Agent{
			{URI: agent("1001"), Groups: []string{"sales"}, Presence: "busy", Calls: 1},
			{URI: agent("1002"), Groups: []string{"sales"}, Presence: "open", Calls: 1},
			{URI: agent("2001"), Groups: []string{"support"}, Calls: 1},
			{URI: agent("2002"), Groups: []string{"support"}, Calls: 1},
		},
	}, []api.AgentGroup{sales, support}
}
