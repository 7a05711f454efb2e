// Package ring shows a P2P-SIP ring: the circle with its arcs, the PNs, their routing
// tables and the lookup of a user. It also plans the leave and the promotion of a PN.
//
// It reads an api.RingSource and knows nothing of Chord's messages. A PN leaves or is
// promoted only after its plan was shown, and only if that plan still holds.
//
// While the source fails the last picture stays, with the error. The users of a plan are
// estimated from the lengths of arcs, since a PN reports only its total.
package ring
