// Package mwi copies the message counts of all mailboxes from the voicemail group to every
// S-CSCF group, so that neither a REGISTER nor a SUBSCRIBE needs a query.
//
// It stores nothing and sends no SIP; package notifier does.
//
// Invariants:
//   - An empty mailbox takes no memory, and one that does not change takes no time.
//   - A Replica never shows a part of a copy.
//
// Failure modes: after a lost update or a failover of either group, a new session copies all
// counts. Until that is complete a Replica keeps the ones that it has.
package mwi

import (
	"strings"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/service/notifier/document"
)

const (
	tickInterval = time.Second
)

// Query goes from a Publisher to a Replica.
var Query = role.Query[update, role.None]{Name: "mwi", Idempotent: true}

// update is a query of a Publisher. One is in progress at a time for each group.
type update struct {
	Session   uint64           `cbor:"1,keyasint"`
	Seq       uint64           `cbor:"2,keyasint,omitempty"` // 0 begins a session, without summaries
	Summaries map[string]entry `cbor:"3,keyasint,omitempty"` // by mailbox
	More      bool             `cbor:"4,keyasint,omitempty"`
}

// entry is what is published of a mailbox.
type entry struct {
	document.Summary
	Members string `cbor:"3,keyasint,omitempty"` // canonical URIs, each on a line
}

// Empty reports whether there is nothing to publish.
func (e entry) Empty() bool { return e == entry{} }

func (e entry) members() []string {
	return strings.FieldsFunc(e.Members, func(r rune) bool { return r == '\n' })
}
