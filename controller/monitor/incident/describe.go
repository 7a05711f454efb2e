package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// The causes of an incident, beside the codes of fitness findings. They are stable.
const (
	NodeDown      = "node_down"
	WorkerCrashed = "worker_crashed"
	FrontCrashed  = "front_crashed"
	LeaseExpired  = "lease_expired"
	Stalled       = "stalled"
	StoreFailed   = "store_failed"
	DiskFull      = "disk_full"
	HandedOver    = "handed_over"
	NoQuorum      = "no_quorum"
	ClusterDown   = "cluster_down"
	Restored      = "restored"

	Failover = "failover"
	Drain    = "drain"
	Stop     = "stop"
	Upgrade  = "upgrade"
)

var texts = map[string]string{
	NodeDown:      "NODE went down",
	WorkerCrashed: "worker process of NODE crashed",
	FrontCrashed:  "front process of NODE crashed",
	LeaseExpired:  "NODE lost its lease",
	Stalled:       "NODE stalled",
	StoreFailed:   "journal of NODE failed",
	DiskFull:      "disk of NODE was full",
	HandedOver:    "NODE handed its groups over",
	NoQuorum:      "quorum was lost",
	ClusterDown:   "all nodes went down",
	Restored:      "cluster was restored from a backup",
	Failover:      "failover from NODE",
	Drain:         "drain of NODE",
	Stop:          "stop of NODE",
	Upgrade:       "upgrade of NODE",

	"link_down":         "link of NODE was down",
	"link_silent":       "link of NODE was silent",
	"sip_unreachable":   "SIP did not reach NODE",
	"trunk_unreachable": "NODE did not reach a trunk",
	"route_lost":        "NODE lost its default route",
	"address_failed":    "service address of NODE failed",
	"disk_slow":         "disk of NODE was slow",
}

func planned(cause string) bool {
	return cause == Failover || cause == Drain || cause == Stop || cause == Upgrade
}

// List describes the incidents of a state, the newest first.
func List(st *state.State) []api.Incident {
	out := []api.Incident{}
	for _, in := range slices.Backward(st.Incidents()) {
		out = append(out, describeIn(st, in))
	}
	return out
}

// Recent counts the incidents of the last 24 hours, and returns the newest that was not
// planned, or else the newest.
func Recent(st *state.State, now time.Time) (*api.Incident, int) {
	var shown state.Incident
	n := 0
	for _, in := range st.Incidents() {
		if in.End != 0 && now.Sub(time.UnixMilli(in.End)) > 24*time.Hour {
			continue
		}
		if n++; n == 1 || shown.Planned || !in.Planned {
			shown = in
		}
	}
	if n == 0 {
		return nil, 0
	}
	return new(describeIn(st, shown)), n
}

// describeIn does not speak of all nodes on a machine that only takes web calls.
func describeIn(st *state.State, in state.Incident) api.Incident {
	out, workers := describe(in), slices.Collect(st.Workers())
	if len(workers) == 1 && workers[0].Kind == state.WebCall {
		out.Text = strings.Replace(out.Text, "all nodes", "the service", 1)
	}
	return out
}

func describe(in state.Incident) api.Incident {
	out := api.Incident{
		ID: in.ID, Start: time.UnixMilli(in.Start).UTC(), Node: in.Node, Cause: in.Cause, Planned: in.Planned,
		Text: strings.ReplaceAll(cmp.Or(texts[in.Cause], in.Cause+" at NODE"), "NODE", cmp.Or(in.Node, "all nodes")),
	}
	if in.End != 0 {
		out.End = time.UnixMilli(in.End).UTC()
	}
	if !in.Measured {
		return out
	}
	var longest int64
	inSync, lost, last := true, map[state.Kind]int{}, map[state.GroupID]state.Outage{}
	for _, o := range in.Outages {
		longest, inSync = max(longest, o.Micros), inSync && o.InSync
		if lost[o.Kind] += o.UsersLost; o.Group != 0 {
			last[o.Group] = o
		}
	}
	// A user is registered at a P-CSCF and at an S-CSCF, and counts once.
	out.OutageMS, out.RegistrationsLost = new(float64(longest)/1000), new(max(lost[state.PCSCF], lost[state.SCSCF]))
	if in.Cause == Restored { // the state no longer says who was registered
		out.RegistrationsLost = nil
	} else if inSync {
		out.CallsLost = new(0)
	}
	if len(last) > 0 {
		users, calls := map[state.Kind]int{}, 0
		for _, o := range last {
			users[o.Kind] += o.Users
			calls += o.Calls
		}
		out.RegistrationsKept, out.CallsKept = new(max(users[state.PCSCF], users[state.SCSCF])), &calls
	}
	return out
}
