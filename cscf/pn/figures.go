package pn

import (
	"crypto/x509"

	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/media/relay"
)

// Relay returns the PN's media gateway, or nil.
func (p *PN) Relay() *relay.Gateway { return p.relay }

// HasPhones reports whether a phone has registered through this PN, for a time that has not ended.
func (p *PN) HasPhones() bool { return p.sockets.HasPhones() }

// Backlog returns the figures of the registrations and subscriptions that wait or are in progress.
func (p *PN) Backlog() backlog.Stats { return p.sockets.Backlog() }

// Trust returns Config.Trust.
func (p *PN) Trust() flowtoken.Trust { return p.cfg.Trust }

// Certificate returns the one that phones are shown, or nil.
func (p *PN) Certificate() *x509.Certificate {
	if p.cfg.TLS == nil || len(p.cfg.TLS.Certificates) == 0 {
		return nil
	}
	return p.cfg.TLS.Certificates[0].Leaf
}
