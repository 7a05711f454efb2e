package transaction

import (
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Some phones respond only over the connection of the request. If one has sent its final response
// into a lost connection, it absorbs the INVITE that comes again over the new one, and is silent.
// After a 2xx it would be alone in a call for 64*T1. So it is given up, and gets a BYE.

// maxTag bounds the To tag that a branch keeps, in bytes.
const maxTag = 128

// onConnection reports whether a peer is a connection that a phone has opened.
func onConnection(p Peer) bool {
	return p.Group == 0 && p.Flow.Transport.Reliable() && p.Flow.Conn != 0
}

// noteEarlyDialog takes a provisional response. A successor needs its tag for the BYE.
func (b *branch) noteEarlyDialog(m *sipmsg.Message) {
	ringsAnew := b.unheard
	b.unheard = false
	if b.forward.Mute == nil || !onConnection(b.to) || b.target.Message.ToTag() != "" {
		return
	}
	switch tag := m.ToTag(); {
	case tag == "" && ringsAnew:
		b.tag = ""
	case tag != "" && tag != b.tag && len(tag) <= maxTag && (b.tag == "" || ringsAnew):
		b.tag = strings.Clone(tag)
		b.req.note()
	}
}

// awaitResponse bounds the silence of a phone that was at another peer. One that has answered
// retransmits its 2xx at least every T2.
func (b *branch) awaitResponse(was Peer) {
	if b.to == was || !b.invite || b.forward.Mute == nil || !was.Reliable() || !onConnection(b.to) {
		return
	}
	l, at := b.layer, b.to
	b.unheard = true
	l.env.After(l.cfg.T2+2*l.cfg.T1, func() {
		defer l.leave(l.enter())
		if b.state <= proceeding && b.to == at && b.unheard && b.final == nil && !b.lost && !b.abandoned {
			b.giveUpMute()
		}
	})
}

func (b *branch) giveUpMute() {
	if b.tag != "" {
		b.layer.Send(b.earlyBye(), b.to, func(int) {})
	}
	b.forward.Mute()
	b.sought = time.Time{}
	b.giveUpSilent()
}

// earlyBye ends the dialog of the branch, whether or not its target has answered (RFC 3261 §15).
func (b *branch) earlyBye() *sipmsg.Message {
	invite := b.target.Message
	m := sipmsg.NewRequest("BYE", invite.RequestURI())
	for route := range invite.Values(sipmsg.Route) {
		m.Add(sipmsg.Route, route)
	}
	from, _ := invite.Value(sipmsg.From)
	to, _ := invite.Value(sipmsg.To)
	number, _ := invite.CSeq()
	m.Add(sipmsg.From, from)
	m.Add(sipmsg.To, to+";tag="+b.tag)
	m.Add(sipmsg.CallID, invite.CallID())
	m.Add(sipmsg.CSeq, strconv.FormatUint(uint64(number)+byeStep, 10)+" BYE")
	m.SetBody("", nil)
	return m
}

// byeStep puts the CSeq of that BYE above those of the caller's PRACKs and UPDATEs.
const byeStep = 100
