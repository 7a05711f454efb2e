package hub

import (
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// traffic adds up what workers count, each from when its group was taken up: the sum
// goes on where one of them begins anew.
type traffic struct {
	total api.Traffic
	past  []sample // of each of the last rateOver seconds, the oldest first
}

type sample struct {
	at    time.Time
	total api.Traffic
}

const rateOver = 10

// Done is what the worker of a group did.
func Done(l rpc.GroupLoad) api.Traffic {
	return api.Traffic{Calls: l.Started, Registrations: l.Registered, Failures: l.Failed, Messages: l.Messages}
}

func addTraffic(sum *api.Traffic, t api.Traffic) {
	sum.Calls += t.Calls
	sum.Registrations += t.Registrations
	sum.Failures += t.Failures
	sum.Messages += t.Messages
}

// trafficBetween is what a worker process counted between two reports.
func trafficBetween(before, now rpc.LoadMsg, st *state.State) (t api.Traffic) {
	for _, l := range now.Groups {
		old := rpc.GroupLoad{}
		if i := slices.IndexFunc(before.Groups, func(o rpc.GroupLoad) bool { return o.Group == l.Group }); i >= 0 && before.Groups[i].Messages <= l.Messages {
			old = before.Groups[i]
		}
		t.Calls += l.Started - min(old.Started, l.Started)
		t.Registrations += l.Registered - min(old.Registered, l.Registered)
		t.Messages += l.Messages - old.Messages
		if g, _ := st.Group(l.Group); g.Kind == state.PCSCF {
			t.Failures += l.Failed - min(old.Failed, l.Failed)
		}
	}
	return t
}

// tock notes the sum, once a second.
func (w *Hub) tock(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := &w.traffic
	if len(t.past) > rateOver {
		t.past = slices.Delete(t.past, 0, 1)
	}
	t.past = append(t.past, sample{now, t.total})
}

// rates are how fast the sum grew of late.
func (t *traffic) rates() api.Rates {
	if len(t.past) < 2 {
		return api.Rates{}
	}
	first, last := t.past[0], t.past[len(t.past)-1]
	rate := func(from, to uint64) float64 { return float64(to-from) / last.at.Sub(first.at).Seconds() }
	return api.Rates{
		Calls: rate(first.total.Calls, last.total.Calls), Registrations: rate(first.total.Registrations, last.total.Registrations),
		Failures: rate(first.total.Failures, last.total.Failures), Messages: rate(first.total.Messages, last.total.Messages),
	}
}
