package transport

import (
	"net/netip"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

func IsCluster(f sipmsg.Flow) bool { return IsMedia(f) && f.Conn == ClusterConn }

// ClusterConn tells the flow to the gateway from the other flows in memory.
const ClusterConn = 2

func IsPhone(at transaction.Peer) bool { return at.Group == 0 && !IsMedia(at.Flow) }

// MediaFlow joins the transaction layers of the PN and of its media server, in memory. The flow
// of a socket has no Node, so no phone can pass for the server.
var MediaFlow = sipmsg.Flow{Node: "media", Transport: sipmsg.UDP, Remote: netip.AddrPortFrom(netip.IPv4Unspecified(), 5060)}

func IsMedia(f sipmsg.Flow) bool { return f.Node == MediaFlow.Node }

// Inner returns the flow in memory that has a Conn.
func Inner(conn uint64) sipmsg.Flow {
	f := MediaFlow
	f.Conn = conn
	return f
}

func IsTrunks(f sipmsg.Flow) bool { return IsMedia(f) && f.Conn == TrunksConn }

// TrunksConn tells the flow to the IBCF from that to the media server.
const TrunksConn = 1
