// Package sim runs a cluster in one process, in virtual time: the real front and worker
// processes of one to nine nodes and the built-in phones, in a testing/synctest bubble on
// the machines of package virtual. Faults and changes of the membership, drawn from a seed,
// happen to it, and package crowd judges each from the phones.
//
// Sequences of an operator's actions and faults have rules of their own: see playSequence.
//
// It does not run the supervisor, which it imitates, or the kernel; package chaos does.
// Computing takes no virtual time, so an outage is that of the protocols alone.
//
// No fault may lose a registration, a confirmed call or a ringing call, or exceed its
// bound on the outage, and each epoch of a group has one active worker.
//
// A failure prints its seed and its story. The seed repeats the faults but not the order
// of goroutines or Raft's timeouts, so a failure can take several runs to show again.
package sim
