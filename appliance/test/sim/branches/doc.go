// Package branches runs a firm's ring in virtual time: in each branch a PN and the built-in
// phones, on a simulated machine, with a WAN between them that is slow, cut and healed.
//
// It has only tests. It has no NAT and no relay, and all clocks agree; packages ring and chord
// cover those. A seed fixes the faults, and not the order of goroutines.
package branches
