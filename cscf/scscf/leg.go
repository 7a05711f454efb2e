package scscf

import (
	"encoding/binary"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A leg tells apart the dialog sets that share a Call-ID and a From tag. An application
// server may change the identities of a request, or fork it to several users of one group,
// so each request that reaches phones after a server has a set of its own. The leg is the
// Binding of our Record-Route's token.
const (
	firstLeg    uint64 = 0 // of the originating half, and of a terminating one without a server before it
	transitLeg  uint64 = 1 // of a pass between two servers, which has no set
	notifierLeg uint64 = 2 // of a subscription at the group's notifier
)

// transit is in place of a half for a pass that faces no phone.
const transit = ""

// beforeMedia is in place of a half for the pass to the callee's mailbox or attendant, if no
// earlier pass writes the call record, and for a diversion to a trunk. It is a terminating half without a user.
const beforeMedia = "media"

// setKey is the key of a dialog set.
func setKey(callID, tag string, leg uint64) hash {
	k := hashOf(callID, tag)
	binary.BigEndian.PutUint64(k[:], k.short()^leg)
	return k
}

// call is the part of a set's key that all legs share.
func (h hash) call() uint64 { return binary.BigEndian.Uint64(h[8:]) }

// allLegs returns the keys of a call's sets, given that of its first leg. mu is held.
func (l *dialogs) allLegs(first hash) []hash {
	if l.sets[first] == nil {
		return l.legs[first.call()]
	}
	return append([]hash{first}, l.legs[first.call()]...)
}

// legsWith lists the legs that have the dialog of a response, which has no Route to name one.
func (l *dialogs) legsWith(m *sipmsg.Message) (legs []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, tags := range [...][2]string{{m.FromTag(), m.ToTag()}, {m.ToTag(), m.FromTag()}} {
		first, answerer := hashOf(m.CallID(), tags[0]), hashOf("", tags[1])
		for _, k := range l.allLegs(first) {
			if l.sets[k].find(answerer) != nil {
				legs = append(legs, k.short()^first.short())
			}
		}
	}
	return legs
}

// legOf is the leg of a half of a request that may form a dialog.
func (c *CSCF) legOf(r *transaction.Request, half string) uint64 {
	if half == Originating {
		return firstLeg
	}
	if half == beforeMedia {
		return ^branchOf(r.Message)
	}
	if r.From.Group == 0 || r.From.Group == c.cfg.Group || c.hasTransit(r.Message) {
		return branchOf(r.Message)
	}
	return firstLeg
}

func (c *CSCF) hasTransit(m *sipmsg.Message) bool {
	for route := range m.Elements(sipmsg.RecordRoute) { // the top one is that of the pass before
		t := c.tokenIn(route)
		return t.Mode == token.Dialog && t.Binding == transitLeg
	}
	return false
}

// recordRoute adds our Record-Route.
func (c *CSCF) recordRoute(m *sipmsg.Message, leg uint64) {
	user := c.dialog
	if leg != firstLeg {
		user = c.cfg.Sealer.Seal(token.Token{Mode: token.Dialog, Group: c.cfg.Group, Binding: leg})
	}
	m.Push(sipmsg.RecordRoute, routeFor(m, c.route(user)))
}

// strayLegs are the legs that a response without a transaction may belong to. One that
// has yet to pass a server or a hunt says nothing about the first leg.
func strayLegs(m *sipmsg.Message) []uint64 {
	outside := false
	for element := range m.Elements(sipmsg.ViaHeader) {
		via, _ := sipmsg.ParseVia(element)
		if tok, _ := token.FromBranch(via.Branch()); len(tok) != token.Size {
			outside = true
		} else if outside || transaction.BeginsLeg(via) {
			return []uint64{branchOf(m), ^branchOf(m)}
		}
	}
	return []uint64{firstLeg, branchOf(m), ^branchOf(m)}
}

func passResponse(*transaction.Request, *transaction.Target, *sipmsg.Message) transaction.Verdict {
	return transaction.Pass
}
