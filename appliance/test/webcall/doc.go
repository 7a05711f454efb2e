// Package webcall tests web calls end to end, with programs that are not ours:
// Chromium as the visitor, baresip as the agents, and Kamailio as their registrar,
// proxy and presence server. Sound is judged by tone.
//
// It has only tests. Each fails with the logs of the programs that it started.
package webcall
