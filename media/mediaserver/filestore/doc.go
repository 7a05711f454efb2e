// Package filestore keeps the audio of mailboxes and attendants in files, at the nodes of a
// cluster or of a ring. A [Dir] is one node's folder, a [Node] serves it to the others, and a
// [Store] is the kv.Audio on top of them.
//
// It replicates no records, and chooses no nodes. Each file has a small record, its entry. The
// node that owns the entry keeps the file at its holders: three of a cluster's nodes, or the
// owner and its replicas.
//
// Invariants:
//   - A file is on the disks of its holders before its entry is written. A holder that refuses
//     it, for example with a full disk, or that stays silent in a cluster, gets it later.
//   - Audio is returned, or stored from another node, only if its checksum matches.
//   - A file is deleted because its entry says so, or because it is verified at two or more
//     holders and [Store.Keep] does not name it. The mere lack of an entry or of a reference
//     must last for a week.
//   - Audio in kv.Chunks is deleted only after every holder has read its file back.
//
// Failure modes: each step can be repeated, so a kill only delays it. Audio that was written
// while it had one holder is missing for as long as that node is down.
package filestore
