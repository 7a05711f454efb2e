// Package chord is the state machine of one peer of a Chord ring (Stoica et al., 2001),
// with the repairs of Zave (arXiv 1610.01140): virtual nodes, successor lists, fingers,
// lookups, and records that are replicated to the next two distinct peers. The peers on
// the circle are super nodes; an ordinary node attaches to one, which routes its lookups.
//
// It holds no sockets, goroutines, clocks or files. A [Node] is driven by messages, ticks
// and reports of peers that are down; [Node.Flush] returns what has to be sent and
// stored. Links must keep the order of messages, and may lose some only when they
// report the peer down. Package overlay is the shell, and package sim a network in memory.
//
// Invariants, as long as every member keeps a successor that is up:
//   - The best successors form one ring, and every other member reaches it.
//   - A virtual node adopts a successor only from that node's own answer, and shows its
//     state to nobody while a query of its own is pending.
//   - A Put succeeds only when the next two distinct peers that are up have the record.
//   - A virtual node serves a key that is new to it only after it has copied the key's
//     records from its successors.
//   - What is under way to a peer for the copying of arcs is bounded by a window.
//   - An ordinary node has only the copies of a [Keeper], and the ring does not wait for one
//     that is down, nor for any other keeper.
//
// Failure modes: each side of a partition, also a single peer, becomes a ring of its own,
// with the records that its peers hold, and goes on taking Puts. The rings merge when a
// peer that was down answers again, and of two versions of a record the later one stays.
// Where two peers cannot reach each other and both reach a third, the keys between their
// virtual nodes may not be served. Peers are trusted not to lie: a message is checked for
// form, not for truth.
package chord
