package chord

import (
	"slices"
)

const (
	// maxSupers bounds each list of super nodes that an ordinary node keeps.
	maxSupers = 256
	// attachFanOut is how many super nodes are asked at once when the attachment is lost,
	// so that one is up after any failure that the ring survives.
	attachFanOut = Replicas + 1
	// renewTicks is the period at which a lasting attachment is renewed; any other is in each round.
	renewTicks = RepublishTicks
)

// attachment is the state of an ordinary node, until its promotion has ended.
type attachment struct {
	super     Peer   // "": none
	heard     int    // the tick of its last MsgAttached
	lasting   bool   // by that message
	epoch     uint64 // changes when the attachment is lost
	up, down  []Peer // the super nodes, as the last MsgAttached had them
	bootstrap []Peer
}

// Attach makes a peer that is in no ring an ordinary node of the ring of some super nodes.
// It keeps trying them, and Attach may be called again with others.
func (n *Node) Attach(supers ...Peer) {
	if n.attachment == nil {
		n.attachment, n.ordinary = &attachment{epoch: n.nextSeq()}, true
	}
	n.attachment.bootstrap = slices.Clone(supers)
	n.renewAttachment()
}

// Promote has an ordinary node join the circle. Its lookups go by way of its super node
// until it has Joined.
func (n *Node) Promote() {
	if n.ordinary && !n.left {
		n.ordinary, n.coordinator.holdOff = false, n.ticks
		n.renewAttachment()
		n.join()
	}
}

// Ordinary reports whether the peer is an ordinary node, and Promote has not been called.
func (n *Node) Ordinary() bool { return n.ordinary }

// Super returns the super node that the peer is attached to, or "".
func (n *Node) Super() Peer {
	if n.attachment == nil {
		return ""
	}
	return n.attachment.super
}

// prefer orders super nodes by rendezvous hashing, which spreads the ordinary nodes evenly.
func (n *Node) prefer(a, b Peer) int {
	return Hash(string(n.cfg.Self + " " + a)).Compare(Hash(string(n.cfg.Self + " " + b)))
}

// preferred returns the most preferred super nodes that are up.
func (n *Node) preferred(count int) []Peer {
	up := slices.DeleteFunc(slices.Clone(n.attachment.up), n.IsDown)
	slices.SortFunc(up, n.prefer)
	return up[:min(count, len(up))]
}

// askSupers sends MsgAttach to those.
func (n *Node) askSupers(count int) (asked []Peer) {
	asked = n.preferred(count)
	for _, p := range asked {
		n.sendAttach(p)
	}
	return asked
}

func (n *Node) sendAttach(to Peer) {
	n.send(Message{Type: MsgAttach, To: to, Seq: n.attachment.epoch, Lasting: n.ordinary})
}

// renewAttachment asks the current super node and the preferred one, or without a current one all.
func (n *Node) renewAttachment() {
	switch a := n.attachment; {
	case a.super == "":
		for _, p := range n.otherPeers(slices.Concat(a.up, a.down, a.bootstrap)) {
			n.sendAttach(p)
		}
	case n.ticks-a.heard > timeoutTicks+renewal(a.lasting):
		n.loseSuper(a.super)
	case n.ordinary && n.ticks-a.heard < renewal(a.lasting) && slices.Contains(n.preferred(1), a.super):
	case !slices.Contains(n.askSupers(1), a.super):
		n.sendAttach(a.super)
	}
}

// renewal returns for how many ticks an attachment need not be renewed.
func renewal(lasting bool) int {
	if lasting {
		return renewTicks
	}
	return 0
}

func (n *Node) tickAttachment() {
	switch {
	case n.attachment == nil:
	case !n.ordinary && n.Joined():
		n.detach(n.attachment.super)
		n.attachment = nil
	case n.ticks%RoundTicks == 0:
		n.renewAttachment()
	}
}

func (n *Node) detach(from Peer) {
	if from != "" {
		n.send(Message{Type: MsgDetach, To: from})
	}
}

// loseSuper attaches elsewhere if p is the current super node.
func (n *Node) loseSuper(p Peer) {
	if a := n.attachment; a != nil && a.super == p {
		a.super, a.lasting, a.epoch = "", false, n.nextSeq()
		n.askSupers(attachFanOut)
	}
}

func (n *Node) receiveAttached(m Message) {
	a := n.attachment
	switch {
	case len(m.Peers) == 0:
		n.loseSuper(m.From)
	case a == nil || a.super != "" && n.prefer(a.super, m.From) < 0:
		n.detach(m.From)
	default:
		former := a.super
		a.super, a.heard, a.lasting = m.From, n.ticks, m.Lasting
		a.up, a.down = n.otherPeers(m.Peers[:min(len(m.Peers), maxSupers)]), n.otherPeers(m.Down[:min(len(m.Down), maxSupers)])
		if former != a.super {
			n.detach(former)
			n.retransmit()
		}
	}
}

func (a *attachment) forget(p Peer) {
	for _, list := range []*[]Peer{&a.up, &a.down, &a.bootstrap} {
		*list = slices.DeleteFunc(*list, func(q Peer) bool { return q == p })
	}
}

// supers returns the super nodes that an ordinary node knows. While it is attached, its
// super node says which are down.
func (n *Node) supers() (up, down []Peer) {
	a := n.attachment
	if a.super == "" {
		return nil, n.otherPeers(slices.Concat(a.up, a.down, a.bootstrap))
	}
	return slices.Clone(a.up), slices.Clone(a.down)
}
