// Package flowtoken writes and reads the flow tokens (RFC 5626 §5.2) in the Path and Record-Route
// of PNs, which say at which PN and over which flow a party is reached.
//
// Invariant: a token opens only in its scope, a dialog or a registration. One that comes from outside
// the ring also needs the signature of a PN that still belongs to it.
package flowtoken
