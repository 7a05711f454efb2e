package api

import (
	"context"
	"fmt"
	"time"
)

// PathIncidents is the route of every Incident, the newest first.
const PathIncidents = "/v1/incidents"

// Incident is a failure or a maintenance, with what it cost. A figure that is absent is unknown.
type Incident struct {
	ID    uint64    `json:"id"`
	Start time.Time `json:"start"`
	End   time.Time `json:"end,omitzero"`   // absent while it goes on
	Node  string    `json:"node,omitempty"` // absent: the whole cluster
	// Cause is node_down, worker_crashed, front_crashed, lease_expired, stalled, no_quorum, handed_over,
	// cluster_down, restored, failover, drain, stop, upgrade, or the alarm code of an unfit node, such as disk_full.
	Cause   string `json:"cause"`
	Text    string `json:"text"` // the same for an operator
	Planned bool   `json:"planned"`
	// OutageMS is the longest time for which a group had no service, from its last sign of life.
	OutageMS *float64 `json:"outage_ms,omitempty"`
	// What the interrupted groups kept and lost. A call counts at both of its S-CSCFs.
	RegistrationsKept *int `json:"registrations_kept,omitempty"`
	RegistrationsLost *int `json:"registrations_lost,omitempty"`
	CallsKept         *int `json:"calls_kept,omitempty"`
	CallsLost         *int `json:"calls_lost,omitempty"`
}

// Incidents returns the incidents that the cluster keeps, the newest first.
func (c *Client) Incidents(ctx context.Context) ([]Incident, error) {
	return get[[]Incident](ctx, c, PathIncidents, nil)
}

// Title is the text, marked if the incident was planned.
func (in Incident) Title() string {
	if in.Planned {
		return "planned: " + in.Text
	}
	return in.Text
}

// Lasted is such as "4m10s", or "ongoing".
func (in Incident) Lasted() string {
	if in.End.IsZero() {
		return "ongoing"
	}
	return max(time.Second, in.End.Sub(in.Start).Round(time.Second)).String()
}

// Outage is such as "870 ms", "none" or "unknown".
func (in Incident) Outage() string {
	switch ms := in.OutageMS; {
	case ms == nil:
		return "unknown"
	case *ms == 0:
		return "none"
	case *ms < 1000:
		return fmt.Sprintf("%.0f ms", max(1, *ms))
	case *ms < 60_000:
		return fmt.Sprintf("%.1f s", *ms/1000)
	default:
		return (time.Duration(*ms) * time.Millisecond).Round(time.Second).String()
	}
}

// Kept is such as "50 registrations, 3 call legs", or "unknown".
func (in Incident) Kept() string {
	if in.Lost() == "nothing" && in.RegistrationsKept == nil {
		return "everything"
	}
	return tally(in.RegistrationsKept, in.CallsKept)
}

// Lost is such as "2 registrations, calls unknown", "nothing" or "unknown".
func (in Incident) Lost() string {
	if r, c := in.RegistrationsLost, in.CallsLost; r != nil && c != nil && *r+*c == 0 {
		return "nothing"
	}
	return tally(in.RegistrationsLost, in.CallsLost)
}

// Summary has the cause, the outage and the loss in one line.
func (in Incident) Summary() string {
	return fmt.Sprintf("%s; outage %s, lost: %s", in.Title(), in.Outage(), in.Lost())
}

func tally(registrations, calls *int) string {
	count := func(n int, noun string) string {
		if n != 1 {
			noun += "s"
		}
		return fmt.Sprint(n, " ", noun)
	}
	switch {
	case registrations == nil:
		return "unknown"
	case calls == nil:
		return count(*registrations, "registration") + ", calls unknown"
	}
	return count(*registrations, "registration") + ", " + count(*calls, "call leg")
}
