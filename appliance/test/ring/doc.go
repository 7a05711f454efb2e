// Package ring tests a P2P-SIP ring of real processes, each in a subnet of its own: with
// sipp as the phones while PNs fail, join and leave, and message by message with what
// ordinary phones send.
//
// It holds only tests, which need root. All namespaces are private to the test process
// and end with it. The build tag soak adds more faults, random ones, and the bound on the
// time until everybody can be called again. A failed test prints the end of each PN's log.
package ring
