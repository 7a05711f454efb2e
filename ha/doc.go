// Package ha keeps the state of workers: contacts, bindings, dialogs,
// pending requests, each a Record under a group and a key.
//
// Store is what the rest of the system sees. Journal is a Store on the disk
// of one machine; Memory is a Store without one; Replicated is a Store over a
// Journal whose records another process holds too, by the protocol of package
// pair.
//
// It does not look into values and does not run timers on expiry: who reads a
// record decides what it means and when it has ended. It elects nobody: which
// groups are served here, and for which this process stands by, is told it
// (SetGroups); it proposes only whether a standby is in sync.
//
// # Invariants
//
//   - Seq grows by one with every change of a store, across restarts.
//   - durable is called exactly once for each Put and Delete, never on the
//     goroutine that called Put; in the order of Seq, of a Replicated in that
//     order within a group.
//   - durable(nil) of a Journal means: this record, and every one with a lower
//     Seq, survives a power cut.
//   - durable(nil) of a Replicated means: it survives that, and the end of
//     this process or node too, unless the cluster state says that the standby
//     is out of sync. PutVolatile: the latter, or else the end of this process.
//   - Only the server of a group changes or expires its records. A standby
//     applies what it is sent, in order, and nothing of a lower epoch.
//   - A directory that belongs to another identity is refused before
//     anything in it is changed.
//
// # Failure modes
//
// A write or sync that fails turns the journal failed for good: what was in
// flight and everything later is answered with that error, since after a
// failed fsync the kernel may have dropped the pages and a retry would lie.
// The records in memory stay readable. A compaction that fails, or for which the
// disk has no room, leaves the journal as it was and is tried again later. At
// opening, an incomplete last sync group is cut and reported; damage to anything
// older is ErrCorrupt, and the directory is left as it is, or, with
// Options.Salvage, what can be read is taken and the damaged files are set aside
// (damaged-*).
//
// With Options.Overflow a disk that is full, fails or stalls is no failure. While
// JournalStats.Overflowed, and only then, durable(nil) does not mean that a record
// survives a power cut.
//
// A journal that began empty or damaged is marked (file "unproven") until its
// groups have been compared with their partners. As long as the cluster state
// says that the standby of a group is in sync, such a server does not serve it
// (Ready): the standby has to, or it would throw away what only it has.
//
// A journal that ends before its watermark is damaged, too. Any other loss, such as an older
// copy of the whole disk, shows by the position that each copy of a group has (timeline): a
// server that starts from its disk sends no stream before it has compared positions, and
// merged what only the other copy has. What that replaces is set aside (replaced-*).
//
// What nobody waits for is synced together with what somebody does wait for, or within
// 5 ms; with Options.Tail, within 100 ms. So is what a standby is sent: it acknowledges what
// is in its memory. So "in sync" is said of a process
// (GroupRole.Process): the next one of the node may lack what was acknowledged
// last, and is not made the server while the old server may come back, whose
// disk has all that Put promised. After a power cut of both only what PutVolatile
// promised may be missing. What a new server promises is on its disk together
// with everything before. Lost can be only what was promised within that
// time before both ended, if the server does not come back, or if the
// takeover was committed before anybody saw that the standby had ended, too.
//
// The server that lets a group go as planned holds all that its standby holds, so
// the takeover names its process as the standby in sync: should the new server end
// before its disk has anything, the group goes back at once.
//
// A standby that began anew has itself recorded as out of sync when the server
// gives it what it has, and not before: to a server that has lost its own records
// it is still the better one (Ready). One that is silent for
// 200 ms while somebody waits, 50 ms if the cluster has just taken a group away
// from its process, or for 3 s, is first recorded as out of sync and then done
// without; while that cannot be recorded nothing is released, and
// Put returns ErrBacklog once too much waits. A server that hears of a later
// epoch answers nobody until SetGroups; unless it goes on in that one itself, who
// waits then gets ErrNotServing, and what only it had is replaced by what its
// successor has, counted in the log.
package ha
