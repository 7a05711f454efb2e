package esp

import "bellwether/controller/front/esp/packet"

// probeRounds allows for a probe that leaves before the neighbours know of the address's move.
const probeRounds = 2

// suspect notes that the handset of a set may have connections that this kernel does not know.
func (t *table) suspect(e *entry) {
	if e.usesTCP {
		t.stale[e] = probeRounds
	}
}

// Probe makes up to limit handsets notice that a takeover or a restart has ended their connections,
// so that they lose no request to one. A handset answers a stray SYN-ACK with an ACK (RFC 5961
// §4), which the kernel resets unless it has that connection.
func (g *Gateway) Probe(limit int) {
	for _, e := range g.dueProbes(limit) {
		g.sending.Lock()
		for _, p := range []ports{{e.PCSCF.PortS, e.UE.PortC}, {e.PCSCF.PortC, e.UE.PortS}} {
			t := e.tuple(p)
			_ = g.send(e, p, packet.TCP, packet.SynAck(t.local, t.remote)) // else its next write is reset
		}
		g.sending.Unlock()
	}
}

func (g *Gateway) dueProbes(limit int) (due []*entry) {
	g.mu.Lock()
	defer g.mu.Unlock()
	stale := g.table.stale
	for e := range stale {
		if len(due) == limit {
			break
		}
		held := g.held[e.Local] != nil
		if held {
			due = append(due, e)
		}
		if stale[e]--; stale[e] == 0 || !held { // it is suspect again when its address comes
			delete(stale, e)
		}
	}
	return due
}
