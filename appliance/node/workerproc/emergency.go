package workerproc

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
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
	caller, result := cmp.Or(r.Caller, r.From), emergencyResult(r)
	if trunk, transferred := strings.CutSuffix(r.TrunkIn, sipmsg.TrunkOutgoing); transferred {
		result = "transfer " + result
	} else if trunk != "" {
		caller += " at trunk " + trunk
	}
	p.log.Warn("emergency call", "caller", caller, "to", r.To, "result", result, "call", r.CallID)
	id := sha256.Sum256(fmt.Appendln(nil, r.CallID, caller, r.Start.UnixMilli()))
	call := rpc.EmergencyCall{
		ID: hex.EncodeToString(id[:6]), At: r.Start,
		Text: fmt.Sprintf("emergency call from %s to %s at %s UTC: %s", caller, r.To, r.Start.UTC().Format(time.DateTime), result),
	}
	if r.Status != 0 { // later than its beginning, also by another node's clock
		call.At = r.Start.Add(max(time.Since(r.Start), time.Millisecond))
	}
	p.emergencies.put(call)
	p.tellEmergencies(call)
}

func emergencyResult(r cdr.Record) string {
	over := ""
	if r.TrunkOut != "" {
		over = " over trunk " + r.TrunkOut
	}
	switch {
	case r.Status == 0:
		return "not answered yet"
	case r.Status < 300:
		return "answered" + over
	case r.Status == 487:
		return "cancelled by the caller"
	case r.Status == 380 && over == "":
		return "failed with 380, since no trunk carries it"
	}
	return strings.TrimSpace(fmt.Sprint("failed with ", r.Status, " ", sipmsg.ReasonPhrase(r.Status))) + over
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
