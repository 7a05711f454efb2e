package vip

import (
	"net/netip"
	"slices"
	"time"

	"bellwether/ha/lease"
)

// Held returns the addresses that the state gives to this node, and the time on the lease clock
// until which it may send from them if nothing is renewed.
func (a *Addresses) Held() (addresses []netip.Addr, until time.Duration) {
	until = a.deadline() // first, so that the state is no older than the lease
	for _, e := range a.wanted(a.cfg.State()) {
		if !slices.Contains(addresses, e.Addr.Addr()) {
			addresses = append(addresses, e.Addr.Addr())
		}
	}
	return addresses, until
}

// MediaLease returns for how long the relay may send if nothing is renewed. Addresses that are
// fixed to the machine have no other holder, so their calls go on without a lease.
func (a *Addresses) MediaLease() time.Duration {
	if !a.floating.Load() {
		return lease.Length
	}
	return a.deadline() - a.cfg.Machine.Now()
}
