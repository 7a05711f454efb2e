package role

import "bellwether/cscf/report/cdr"

// MissedLog is a node's files of missed web calls. It is safe for concurrent use.
type MissedLog interface {
	// Accepts returns why the node should take no new entry of a kind now, or nil.
	Accepts(kind cdr.MissedKind) error
	// Write queues an entry, and does not block. Unless it returns an error, it calls written, on
	// any goroutine, once the entry is on disk here and on a second node, if any takes copies.
	Write(m cdr.Missed, written func()) error
}
