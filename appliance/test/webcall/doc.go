// Package webcall tests web calls end to end, with programs that are not ours:
// Chromium and Firefox as the visitor, baresip, linphonec and sipp as the agents, Kamailio
// as their registrar, proxy and presence server, and axe-core. Sound is judged by tone. Some tests
// put NATs, firewalls, nginx and coturn between the visitor and the nodes, in network
// namespaces, and need root. Those with the tag interop have Asterisk as the PBX.
//
// It has only tests. Each fails with the logs of the programs that it started.
package webcall
