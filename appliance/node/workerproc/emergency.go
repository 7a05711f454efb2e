package workerproc

import (
	"slices"
	"sync"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/emergencycall"
)

// The fronts hear of an emergency call at once, and again with each load report, since a link
// may be down.
const (
	emergencyRepeat = 2 * time.Minute
	maxEmergencies  = 128 // that are repeated
)

// emergencies are the recent emergency calls. The zero value is ready.
type emergencies struct {
	mu    sync.Mutex
	calls []rpc.EmergencyCall
}

func (e *emergencies) put(call rpc.EmergencyCall) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls = append(slices.DeleteFunc(e.calls, func(c rpc.EmergencyCall) bool { return c.ID == call.ID }), call)
	e.calls = e.calls[max(0, len(e.calls)-maxEmergencies):]
}

func (e *emergencies) recent(now time.Time) []rpc.EmergencyCall {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls = slices.DeleteFunc(e.calls, func(c rpc.EmergencyCall) bool { return now.Sub(c.At) > emergencyRepeat })
	return slices.Clone(e.calls)
}

// emergencyCall is role.Env.Emergency.
func (p *Process) emergencyCall(r cdr.Record) {
	call := rpc.EmergencyCall(emergencycall.Report(p.log, r))
	p.emergencies.put(call)
	p.tellEmergencies(call)
}

func (p *Process) tellEmergencies(calls ...rpc.EmergencyCall) {
	if len(calls) == 0 {
		return
	}
	payload := rpc.Encode(calls)
	for _, f := range p.links.fronts() {
		_ = f.Notify(rpc.EmergencyCalls, payload) // repeated in a second
	}
}
