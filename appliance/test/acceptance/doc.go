// Package acceptance proves the program from outside: its tests run clusters of
// real node processes on loopback addresses, and drive them with real peers:
// sipp, baresip, tcpdump and the built-in phones.
//
// It holds only tests. Those that break nothing share two clusters, which run to
// the end; a test that kills, restarts, floods or misconfigures nodes starts its
// own on other addresses. Floods and other heavy tests are not parallel, so they
// run first, alone and in the order of the source. Package e2e searches every
// node log for data races and panics. With the tag soak the program has the race
// detector, and bounds on elapsed time hold.
package acceptance
