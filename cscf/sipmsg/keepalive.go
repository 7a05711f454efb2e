package sipmsg

// KeepAliveCallID begins the Call-ID of the OPTIONS with which a node keeps a NAT
// open or probes its own port, so that they can be left out of a capture.
const KeepAliveCallID = "keepalive-"
