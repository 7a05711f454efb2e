package workerproc

import (
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/report/trace"
)

// Each hop of a message is noted once, by whoever sends it, or takes it from the
// wire: what is put off, held back or passed on to another process is noted when
// it leaves, or where it is handled in the end.

// received notes a message that came from the wire.
func (p *Process) received(e *event) {
	if e.from.Group != 0 {
		return // its sender did
	}
	f := &e.from.Flow
	p.trace.Add(&trace.Message{At: e.at, To: e.eng.workerID, Transport: f.Transport, Local: f.Local, Remote: f.Remote, Raw: e.raw})
}

// sent notes a message that left an engine.
func (p *Process) sent(at time.Time, s *link.SIP) {
	m := trace.Message{At: at, From: p.serverOf(s.From), Raw: s.Raw}
	if s.To != 0 {
		m.To = p.serverOf(s.To)
	} else {
		m.Transport, m.Local, m.Remote = s.Flow.Transport, s.Flow.Local, s.Flow.Remote
	}
	p.trace.Add(&m)
}

// serverOf names the worker that serves a group, as far as is known here.
func (p *Process) serverOf(group uint32) string {
	if e := p.engine(group); e != nil {
		return e.workerID
	}
	g, _ := p.State().Group(group)
	return g.Serving
}

// traced answers a question for messages.
func (p *Process) traced(payload []byte) ([]byte, error) {
	var q trace.Query
	if err := rpc.Decode(payload, &q); err != nil {
		return nil, err
	}
	q.Bytes = min(q.Bytes, rpc.MaxTrace)
	found, more := p.retained.Find(q)
	return rpc.Encode(rpc.TraceReply{Node: p.cfg.Node.Name, Messages: found, More: more}), nil
}
