package alg

import (
	"bytes"
	"net/netip"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	rtpstream "bellwether/media/stream"
)

// Pass takes each request, response and ACK that crosses an edge, in the shard of l and
// before the message is sent. It rewrites m in place, so a retransmission must be passed
// as it arrived. All messages of a call must have the same Call-ID, tags and CSeq
// numbering here. The result is 0, or the status with which to refuse a request.
//
// SDP that enters the core unchanged gets a private.Source, for the other party's relay or
// the media server.
func (a *ALG) Pass(l *transaction.Layer, m *sipmsg.Message, from Direction, e Edge) (refusal int) {
	if from == access && !e.Transit {
		private.SetSource(m, private.Source{})
		a.noteSDP(m, e)
	}
	body, peer := m.Body(), e.Flow.Remote.Addr().Unmap()
	refusal = a.pass(l, m, from, e)
	switch unchanged := bytes.Equal(body, m.Body()); {
	case from == access && unchanged:
		sdp.SetSource(m, peer)
	case unchanged && e.Trunk != "":
		private.SetSource(m, private.Source{})
		a.noteShown(m, e)
	case unchanged && sdp.Source(m).IsValid() && a.MayBeWebCallProxy(peer): // which needs it too
	default:
		private.SetSource(m, private.Source{})
	}
	return refusal
}

// MayBeWebCallProxy reports whether an address is that of a node, or of its web-call proxy.
func (a *ALG) MayBeWebCallProxy(peer netip.Addr) bool {
	return rtpstream.IsNode(a.cfg.State(), peer) || a.cfg.State().IsWebCallAddr(peer)
}
