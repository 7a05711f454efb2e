// Package voicemailworker is the worker kind voicemail: the media server of a
// cluster, with its mailboxes and attendants in the store of a group.
//
// It plays and records nothing; package mediaserver does. Which calls come here is
// the S-CSCF's decision.
//
// Invariants:
//   - One group has all mailboxes: state.State.VoicemailGroup. Other workers of the
//     kind are its partner, or idle.
//   - The media server listens on loopback and hears only this role, which takes
//     requests only from an S-CSCF. So nobody else can assert an identity.
//   - The cluster state lists who has a mailbox or an attendant, as the store says.
//
// Failure modes: a failover keeps mailboxes and messages, and loses the calls with
// the media server, and so what they were recording.
package voicemailworker

import (
	"net/netip"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// Config is the part of a node's configuration that is about voicemail.
type Config struct {
	Domain          string
	Address         netip.Addr // of RTP
	PublicAddress   netip.Addr // behind a 1:1 NAT; zero: Address
	RTPLow, RTPHigh uint16
	MaxCalls        int
	MaxBytes        int64 // of all audio
}

// Kind returns the worker kind voicemail for one process.
func Kind(cfg Config) role.Kind {
	return role.Kind{Name: state.Voicemail, Start: func(env role.Env) (role.Role, error) {
		return &group{store: loadStore(env, cfg.MaxBytes)}, nil
	}}
}

type group struct{ store *store }

func (g *group) Stats() role.Stats { return role.Stats{} }
func (g *group) Stop()             {}
