// Package kinds lists the kinds of workers that the program runs, and gives each
// its part of a node's configuration.
//
// It is the only package of a node that imports the packages of the kinds. It
// opens nothing and cannot fail. Every kind in the table of controller/state has
// exactly one constructor here, which a test checks.
package kinds

import (
	"bellwether/appliance/config"
	"bellwether/cscf/icscf"
	"bellwether/cscf/pcscf"
	"bellwether/cscf/role"
	"bellwether/cscf/scscf"
)

// All returns the kinds for one process. current returns the configuration as of
// the last reload.
func All(current func() *config.Config) []role.Kind {
	cfg := current()
	cx := newGateway(cfg)
	return []role.Kind{
		pcscf.WithRx(pcscf.Kind(pcscf.Config{
			Domain: cfg.SIP.Domain, Aliases: cfg.Home().Aliases, EmergencyNumbers: cfg.SIP.EmergencyNumbers, KeepAlive: cfg.SIP.NATKeepAlive,
			WithoutIMSHeaders: cfg.SIP.WithoutIMSHeaders, WithoutQOP: cfg.SIP.DigestWithoutQOP, SyncCalls: cfg.Node.SyncCalls,
		}, cx.HSS), newRx(cfg)),
		cx.ICSCF(icscf.Config{Domain: cfg.SIP.Domain, Aliases: cfg.Home().Aliases}),
		scscf.Kind(scscfConfig(current), cx.HSS),
		webCall(current),
		voicemail(cfg),
		pn(cfg),
	}
}

func scscfConfig(current func() *config.Config) scscf.Config {
	sip := current().SIP
	return scscf.Config{
		Domain: sip.Domain, Aliases: current().Home().Aliases, WithoutChallenge: sip.WithoutChallenge, WithoutQOP: sip.DigestWithoutQOP,
		SyncCalls: current().Node.SyncCalls, EmergencyNumbers: sip.EmergencyNumbers,
		Intervals: func() scscf.Intervals {
			sip := current().SIP
			return scscf.Intervals{Default: sip.DefaultExpires, Min: sip.MinExpires, Max: sip.MaxExpires}
		},
		Session: func() scscf.Session {
			sip := current().SIP
			return scscf.Session{Interval: sip.SessionExpires, Min: sip.MinSE}
		},
	}
}
