// Package webcall tests web calls end to end, with programs that are not ours:
// Chromium as the visitor, baresip as the agents, and Kamailio as their registrar,
// proxy and presence server. Sound is judged by tone. Some tests put NATs, firewalls,
// nginx and coturn between the visitor and the nodes, in network namespaces, and need root.
//
// It has only tests. Each fails with the logs of the programs that it started.
package webcall
