package vip

import (
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/front"
	"bellwether/controller/state"
)

// standIn has the front take what comes to the ports of the own worker process while
// that may serve nobody, since it is gone or stands still: phones that know such a
// port hear of no takeover.
func (a *Addresses) standIn(now time.Duration) {
	var want []front.Entry
	if int64(now) >= a.until.Load() {
		st := a.cfg.State()
		for _, e := range a.entries {
			if port := workerPort(st, e); port.IsValid() {
				want = append(want, front.Entry{Kind: e.Kind, Addr: port})
			}
		}
	}
	if slices.Equal(want, a.stands) {
		return
	}
	a.stands = want
	if err := a.cfg.Front.StandIn(want); err != nil {
		a.cfg.Log.Warn("receive on behalf of the worker process", "err", err)
	}
}

// workerPort is the port of workers beside an entry.
func workerPort(st *state.State, e front.Entry) netip.AddrPort {
	for n := range st.Nodes() {
		if n.Service != e.Addr.Addr() && n.Service6 != e.Addr.Addr() {
			continue
		}
		for _, k := range state.Kinds {
			if port := n.DirectPort(k); n.Port(k) == e.Addr.Port() && port != 0 {
				return netip.AddrPortFrom(e.Addr.Addr(), port)
			}
		}
	}
	return netip.AddrPort{}
}
