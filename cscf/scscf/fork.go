package scscf

import (
	"errors"
	"slices"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// A phone chooses its Call-ID, From tag and CSeq, so two INVITEs that share them
// need not be one call. An INVITE that meets a session under way is a
// retransmission, or a fork by a proxy of the caller (RFC 3261 §16.6), which gets
// a call record of its own, or else it is refused.

// errMerged means that an INVITE has the Call-ID and From tag of another call
// (RFC 3261 §8.2.2.2).
var errMerged = errors.New("another call has this Call-ID and From tag")

// fork is one INVITE of a session, with its part of the call record.
type fork struct {
	Branch   uint64    `cbor:"1,keyasint"`           // see branchOf
	Bill     string    `cbor:"2,keyasint,omitempty"` // id of the call record that is due, if any
	Called   string    `cbor:"3,keyasint"`
	Started  time.Time `cbor:"4,keyasint"`
	Answered time.Time `cbor:"5,keyasint"`
	Answerer string    `cbor:"6,keyasint,omitempty"`
	ICID     string    `cbor:"7,keyasint,omitempty"`
}

// branchOf hashes the branch with which the request of m entered the cluster, or left a hunt.
func branchOf(m *sipmsg.Message) uint64 {
	branch := ""
	for v := range m.Elements(sipmsg.ViaHeader) {
		via, _ := sipmsg.ParseVia(v)
		branch = via.Branch()
		if tok, _ := token.FromBranch(branch); len(tok) != token.Size || transaction.BeginsLeg(via) {
			break
		}
	}
	return hashOf("", branch).short()
}

// first is the INVITE that began the session.
func (e *dialogSet) first() fork {
	return fork{Branch: e.Branch, Bill: e.Bill, Called: e.Called, Started: e.Started, Answered: e.Answered, Answerer: e.Answerer, ICID: e.Leg.ICID}
}

// findFork returns the INVITE of the session that m or its request has the branch
// of. A set that was stored without a branch matches every branch.
func (e *dialogSet) findFork(m *sipmsg.Message) (f *fork, found bool) {
	branch := branchOf(m)
	if i := slices.IndexFunc(e.Forks, func(f fork) bool { return f.Branch == branch }); i >= 0 {
		return &e.Forks[i], true
	}
	first := e.first()
	return &first, len(e.Forks) == 0 && (e.Branch == branch || e.Branch == 0)
}

// checkInvite judges an INVITE with the Call-ID and From tag of a set. The error
// is errAnswered or errMerged. A recovered INVITE is never merged.
func (e *dialogSet) checkInvite(m *sipmsg.Message, recovered bool) error {
	number, _ := m.CSeq()
	f, known := e.findFork(m)
	retransmitted := recovered || known && f.Called == calledIn(m)
	answered := e.Invite == number && !e.Answered.IsZero()
	switch {
	case answered && retransmitted:
		return errAnswered
	case answered:
		return errMerged
	case recovered, e.Halves.empty(), e.Invite == number && retransmitted:
		return nil
	case e.Invite != number, known, len(e.Forks) >= maxTags:
		return errMerged
	}
	return nil
}

// addFork adds an INVITE to a session under way, unless the session has it.
func (l *dialogs) addFork(e *dialogSet, m *sipmsg.Message, half string, now time.Time) {
	if _, known := e.findFork(m); known {
		return
	}
	if len(e.Forks) == 0 {
		e.Forks, e.Bill = []fork{e.first()}, ""
	}
	f := fork{Branch: branchOf(m), Called: calledIn(m), Started: now, ICID: private.LegOf(m).ICID}
	if l.c.bills(m, half) {
		f.Bill, e.BillHalf = cdr.NewID(), half
	}
	e.Forks = append(e.Forks, f)
}

// concludeFork takes the final response to one of several INVITEs, and reports
// whether the set has changed.
func (l *dialogs) concludeFork(e *dialogSet, m *sipmsg.Message, now time.Time) bool {
	if len(e.Forks) == 0 {
		return false
	}
	f, found := e.findFork(m)
	switch status := m.Status(); {
	case !found || e.BillHalf == "" || !f.Answered.IsZero():
		return false
	case status < 300:
		by, _ := asserted(m)
		f.Answered, f.Answerer = now, text(by)
		if f.Bill == "" { // an INVITE with this branch was refused before
			f.Bill = cdr.NewID()
		}
	case f.Bill != "":
		l.billFork(e, f, status, farewell{Ending: cdr.Rejection(status, m, now)})
	}
	return true
}

// billDue reports whether a call record of the set is still to be written.
func (e *dialogSet) billDue() bool {
	return e.Bill != "" || slices.ContainsFunc(e.Forks, func(f fork) bool { return f.Bill != "" })
}
