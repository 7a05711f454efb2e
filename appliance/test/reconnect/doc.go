// Package reconnect tests failovers with baresip, linphonec and JsSIP on TCP, TLS and WebSocket. The
// phones have their default timers, and are behind a NAT that drops invalid packets.
//
// It has only tests. They need root, and change nothing outside their network namespaces.
package reconnect
