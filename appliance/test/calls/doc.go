// Package calls runs one table of call scenarios against everything that ends a call: the
// media server of a cluster and of a ring, a trunk, and the web-call proxy. The nodes are real,
// on loopback, and audio is judged by its tone. It has only tests. Its phone shares the parser
// of SIP messages with the nodes, and no dialog, SDP or SRTP code.
package calls
