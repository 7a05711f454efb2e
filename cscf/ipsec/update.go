package ipsec

import (
	"net/netip"

	"bellwether/cscf/sipmsg"
)

// Update tells a front of a set. It holds keys, and must not be logged.
type Update struct {
	Group    uint32   `cbor:"1,keyasint"` // of the P-CSCF
	Set      Set      `cbor:"2,keyasint"`
	Sequence Sequence `cbor:"3,keyasint"`           // as last reported
	Until    int64    `cbor:"4,keyasint"`           // Unix ms; 0 deletes the set
	Sent     int64    `cbor:"5,keyasint,omitempty"` // Unix ms, by the clock of Until; set between processes
}

// Flow returns the flow that stands for the four SAs at a node.
func (s Set) Flow(node string) sipmsg.Flow {
	return sipmsg.Flow{
		Node: node, Transport: sipmsg.UDP, Conn: uint64(s.ID()),
		Local: netip.AddrPortFrom(s.Local, s.PCSCF.PortS), Remote: netip.AddrPortFrom(s.Remote, s.UE.PortS),
	}
}

// IDOf returns the set of a flow, 0 if the flow is not protected.
func IDOf(flow sipmsg.Flow) ID {
	if !flow.Protected() {
		return 0
	}
	return ID(flow.Conn)
}

// NewID makes an id of a random number. Its upper ten bits keep the groups apart.
func NewID(group, random uint32) ID { return ID((group%1023+1)<<22 | random&(1<<22-2)) }
