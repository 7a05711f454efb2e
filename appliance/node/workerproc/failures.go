package workerproc

import (
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/transaction"
)

// answered counts a final response, and records a failure or refusal. A P-CSCF counts only the
// requests of phones: the other ones are counted where they entered.
func (e *engine) answered(a transaction.Answer) {
	if e.stopped.Load() { // the response is not sent: the new active worker answers the request
		return
	}
	if e.group.Kind == state.PCSCF && a.From.Group == 0 && a.Status >= 200 && a.Status < 700 {
		e.p.responses[a.Status/100-2].Add(1)
	}
	m, failed := a.Request, failure.Failed(a.Status)
	if !failed && !failure.Refused(m.Method(), a.Status) {
		return
	}
	e.p.failures.Add(failure.Of(a, failure.Party{Group: e.group.ID, Kind: e.group.Kind, Name: e.workerID}, e.p.party))
	if failed && a.Origin != transaction.Overload { // an overloaded process has no time for it
		e.p.retained.Add(m.CallID())
	}
	if failed && (e.group.Kind != state.PCSCF || a.From.Group == 0) {
		e.failed.Add(1)
	}
}

func (p *Process) party(peer transaction.Peer) failure.Party {
	switch {
	case peer.Group != 0:
		g, _ := p.State().Group(peer.Group)
		return failure.Party{Group: peer.Group, Kind: g.Kind, Name: p.serverOf(peer.Group)}
	case peer.Flow.Remote.IsValid():
		return failure.Party{Name: peer.Flow.Remote.String()}
	}
	return failure.Party{}
}

// findFailures answers rpc.Failures.
func (p *Process) findFailures(payload []byte) ([]byte, error) {
	var q failure.Query
	if err := rpc.Decode(payload, &q); err != nil {
		return nil, err
	}
	return rpc.Encode(p.failures.Find(q)), nil
}
