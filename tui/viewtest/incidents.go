package viewtest

import (
	"time"

	"bellwether/controller/api"
)

// Incidents are a failure that goes on, a maintenance and a power cut.
func Incidents() []api.Incident {
	ago := func(minutes time.Duration) time.Time { return Now.Add(-minutes * time.Minute) }
	return []api.Incident{
		{ID: 3, Start: ago(2), Text: "n3 went down", OutageMS: new(870.0), RegistrationsKept: new(314), CallsKept: new(12), RegistrationsLost: new(0), CallsLost: new(0)},
		{ID: 2, Start: ago(90), End: ago(80), Text: "drain of n1", Planned: true},
		{ID: 1, Start: ago(700), End: ago(580), Text: "all nodes went down", OutageMS: new(7.2e6), RegistrationsKept: new(900), CallsKept: new(0), RegistrationsLost: new(42)},
	}
}

// Correlated are the alarms of a drained node and of a dead one.
func Correlated() []api.Alarm {
	return []api.Alarm{
		{Code: "node_down:n1", Key: "node_down:n1@n1", Node: "n1", Severity: "critical", Since: Now, Text: "node n1 is down", Cause: "maintenance:n1", CauseText: "node n1 is drained", CauseWhatToDo: "resume it", Planned: true},
		{Code: "out_of_sync:s2", Key: "out_of_sync:s2@n2", Node: "n2", Severity: "critical", Since: Now, Text: "standby s3 is out of sync", Cause: "node_down:n3@n3"},
		{Code: "node_down:n3", Key: "node_down:n3@n3", Node: "n3", Severity: "critical", Since: Now, Text: "node n3 is down", WhatToDo: "start it"},
		{Code: "taken_over:s3", Key: "taken_over:s3@n3", Node: "n3", Severity: "warning", Since: Now, Text: "s3 is failed over to s2", Cause: "node_down:n3@n3"},
	}
}
