package viewtest

import (
	"time"

	"bellwether/controller/api"
)

// MissedCalls are three open missed web calls before Now, and one that is done.
func MissedCalls() []api.MissedCall {
	ago := func(minutes time.Duration) time.Time { return Now.Add(-minutes * time.Minute) }
	return []api.MissedCall{
		{ID: "5f0c2a91d3b44e0781aa90c2", Time: ago(4), Group: "sales", Name: "Grace Ito", Number: "+49 30 5550123", MessageAt: ago(2),
			Text: "Please call me about order 4711.\nI am in until five.", Subject: "Order 4711", Page: "https://www.example.org/orders",
			Fields: []api.FormAnswer{{Name: "email", Value: "grace@example.org"}},
			CallID: "c7", Cause: api.MissedUnanswered, Reason: "no agent answered in time", Waited: 60},
		{ID: "a27be6104c9f5d3382e1b7f0", Time: ago(35), Group: "support", Name: "Hugo", CallID: "c8", Cause: api.MissedAbandoned, Waited: 12},
		{ID: "0d94c7e2b1a8f6355c20de19", Time: ago(600), Group: "sales", Name: "Inés", Number: "555 0199", Text: "Do you ship to Spain?", MessageAt: ago(600)},
		{ID: "e8813f5a07c6d2b94471fa3c", Time: ago(1500), Group: "sales", Name: "Jon", CallID: "c9", Cause: api.MissedBusy,
			Done: true, MarkedBy: "ops@n1", MarkedAt: ago(1400)},
	}
}
