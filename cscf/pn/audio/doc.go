// Package audio keeps the recordings and prompts of a ring on a PN's disk, and sends the messages
// of its mailboxes by e-mail.
//
// Invariant: a file is on the PNs that have the replicas of its entry, and on those that keep its user.
//
// Failure mode: what a PN records while it is cut off has one copy until the heal.
package audio
