// Package phones tests a cluster with real phones: Debian's baresip and linphonec,
// configured with user, password and server, each in a network namespace behind a
// NAT, and sipp. The phones talk to a node that runs none of their workers.
// The same phones, and the demo, also test a P2P-SIP ring.
//
// It holds only tests, which need root. They judge signalling, by what the phones
// report; no audio crosses the NATs. All namespaces are private to the test process,
// have no route to any other network, and end with it. The build tag soak adds
// every pair of phones, both layouts of the NATs, and the loss of the phones' own node.
// The tag interop adds Asterisk, as a provider and as a PBX, and plays the chains of
// sim/chain with all three programs.
// A failed test prints each phone's output with its SIP messages.
package phones
