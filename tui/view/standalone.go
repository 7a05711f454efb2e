package view

import (
	"net/netip"

	"bellwether/controller/api"
)

// Standalone reports whether a status is that of one machine that only takes web calls.
func Standalone(s api.Status) bool {
	if len(s.Nodes) != 1 || len(s.Workers) != 1 || s.Workers[0].Kind != "webcall" {
		return false
	}
	at, _ := netip.ParseAddrPort(s.Nodes[0].Address)
	return at.Addr().IsLoopback()
}
