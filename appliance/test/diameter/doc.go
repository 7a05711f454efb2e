// Package diameter tests Cx against other implementations: Kamailio's CSCFs use the
// embedded HSS, freeDiameter relays between two clusters, and tshark reads the wire.
// With the tag interop, NextEPC's PCRF takes our Rx.
//
// It has no code of the product. The tests run in a network namespace of their own,
// and need root. Timers and bad input are tested in cscf/diameter and cscf/cx.
package diameter
