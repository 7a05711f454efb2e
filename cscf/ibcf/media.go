package ibcf

import (
	"hash/fnv"
	"slices"

	"bellwether/cscf/alg"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
)

// The ALG sees the messages of a trunk's leg as the trunk does.

func (b *IBCF) edge(c *call, g *leg) alg.Edge {
	id := fnv.New64a()
	id.Write([]byte(c.ID))
	e := alg.Edge{ID: id.Sum64(), Trunk: g.Trunk, Flow: g.Flow, Emergency: c.Emergency, Pinned: true}
	if t, ok := b.env.State().Trunk(g.Trunk); ok {
		e.Policy, e.SDES, e.RequireSDES, e.Pinned = t.Relay, t.SRTP, t.RequireSRTP, !t.SpreadMedia
	}
	return e
}

// channelEdge is the edge of the trunk that a call uses now.
func (b *IBCF) channelEdge(c *call) alg.Edge { return b.edge(c, &leg{Trunk: c.Channel.Trunk}) }

// receiveMedia rewrites the SDP of a message from a leg. The result is 0, or the status of a refusal.
func (b *IBCF) receiveMedia(l *transaction.Layer, c *call, g *leg, m *sipmsg.Message) int {
	if g.Trunk == "" {
		return 0
	}
	g.noteAnswer(m)
	refusal := b.alg.Pass(l, m, alg.FromAccess, b.edge(c, g))
	if refusal != 0 {
		return refusal
	}
	g.keepSDP(m)
	if peer := c.peer(g); peer != nil && peer.Streams != 0 {
		if part, ok := findSDP(m); ok {
			part.Replace(m, withoutDisabledStreams(part.Bytes(), peer.Streams))
		}
	}
	return 0
}

func (g *leg) keepSDP(m *sipmsg.Message) {
	if part, ok := findSDP(m); ok && len(part.Bytes()) <= maxSDPBytes {
		g.keepFirstSDP(part.Bytes())
		g.SDP, g.SDPSource = slices.Clone(part.Bytes()), sdp.Source(m)
	}
}

// sendMedia is receiveMedia for a message to a leg.
func (b *IBCF) sendMedia(l *transaction.Layer, c *call, g *leg, m *sipmsg.Message) int {
	if g.Trunk == "" {
		return 0
	}
	if part, ok := findSDP(m); ok {
		complete := c.withAllStreams(g, part.Bytes())
		g.noteSent(m, complete)
		part.Replace(m, g.Origin.apply(complete))
	}
	return b.alg.Pass(l, m, alg.FromCore, b.edge(c, g))
}

// withAllStreams completes a description for a trunk whose call another party has taken over.
func (c *call) withAllStreams(outside *leg, description []byte) []byte {
	peer := c.peer(outside)
	if peer == nil || !outside.Origin.Rewrite {
		return description
	}
	peer.Streams = 0
	if own := countStreams(description); own < countStreams(outside.SDP) {
		peer.Streams = own
		return withStreamsOf(description, outside.SDP)
	}
	return description
}

// setRingback lets the outside party hear a ringing tone while the target of a blind transfer is called.
func (b *IBCF) setRingback(l *transaction.Layer, c *call) {
	b.alg.SetRingback(l, c.CallID, b.channelEdge(c), c.Transfer != nil && c.Transfer.To.Replaces == "")
}

// requireSRTP ends an acknowledged call whose trunk has not agreed to the SRTP that it must use.
func (b *IBCF) requireSRTP(l *transaction.Layer, c *call) {
	for _, g := range c.Legs {
		if g.Trunk != "" && g.State == confirmed && b.alg.LacksSRTP(c.CallID, b.edge(c, g)) {
			b.env.Log.Warn("end a call without SRTP, which its trunk requires", "trunk", g.Trunk, "call", c.CallID)
			c.Cause = release.NoSRTP
			b.hangUp(l, c, c.Legs...)
			return
		}
	}
}

// releaseMedia frees the ports of a call, or of an attempt that failed.
func (b *IBCF) releaseMedia(c *call) {
	for _, g := range c.Legs {
		if g.Trunk != "" {
			b.alg.Release(c.CallID, b.edge(c, g))
		}
	}
}
