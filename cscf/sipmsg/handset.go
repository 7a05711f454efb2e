package sipmsg

// A handset takes UDP and TCP at one port, and chooses between them for each request (RFC 3261
// §18.1.1). Workers see both as one flow of UDP, and retransmit over it. Its Conn is not 0, and
// the front chooses the transport.

// UDPOrTCP is the Conn of such a flow without IPsec. With IPsec, Conn is the SPI that names the
// set of security associations.
const UDPOrTCP = 1

// MinSPI is the lowest SPI (RFC 4303 §2.1). A PN numbers its flows in memory below it.
const MinSPI = 256

// Protected reports whether the flow is a set of IPsec security associations (TS 33.203 §7.1).
func (f Flow) Protected() bool { return f.Transport == UDP && f.Conn >= MinSPI }

// MixesTransports reports whether the front chooses between UDP and TCP for the flow.
func (f Flow) MixesTransports() bool {
	return f.Transport == UDP && f.Conn == UDPOrTCP || f.Protected()
}
