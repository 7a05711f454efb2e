package view

import (
	"net/netip"
	"slices"

	"bellwether/controller/api"
)

// Standalone reports whether a status is that of one machine that only takes web calls.
func Standalone(s api.Status) bool {
	serves := func(w api.Worker) bool { return w.Kind != "webcall" && w.Kind != "voicemail" } // which any voicemail command adds
	if len(s.Nodes) != 1 || StandaloneProxy(s).Kind == "" || slices.ContainsFunc(s.Workers, serves) {
		return false
	}
	at, _ := netip.ParseAddrPort(s.Nodes[0].Address)
	return at.Addr().IsLoopback()
}

// StandaloneProxy returns the worker of such a machine.
func StandaloneProxy(s api.Status) api.Worker {
	if i := slices.IndexFunc(s.Workers, func(w api.Worker) bool { return w.Kind == "webcall" }); i >= 0 {
		return s.Workers[i]
	}
	return api.Worker{}
}
