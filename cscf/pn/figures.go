package pn

import (
	"errors"
	"io"

	"bellwether/controller/api"
	"bellwether/media/relay"
)

// AudioUsage describes the audio on this PN's disk.
func (p *PN) AudioUsage() api.VoicemailStorage { return p.mailer.Report(p.audio.store.Usage()) }

// Relay returns the PN's media gateway, or nil.
func (p *PN) Relay() *relay.Gateway { return p.relay }

// HasPhones reports whether a phone has registered through this PN, for a time that has not ended.
func (p *PN) HasPhones() bool {
	p.sockets.mu.Lock()
	defer p.sockets.mu.Unlock()
	return len(p.sockets.flows) > 0
}

// CallsBegun counts the calls in progress whose caller is at this PN, so the PNs count each call once.
func (p *PN) CallsBegun() int {
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	calls := map[string]bool{}
	for h := range p.halves.all() {
		if h.Side == callerSide && !h.gone() {
			calls[h.CallID] = true
		}
	}
	return len(calls)
}

// RestoreCallRecords is replica.Store.Restore at this PN.
func (p *PN) RestoreCallRecords(name string, content io.Reader) error {
	if p.replicator == nil {
		return errors.New("restore call records: those of this ring are kept by its cluster")
	}
	return p.replicator.Store.Restore(name, content)
}
