package workerproc

import (
	"errors"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/role"
)

// protect is role.Env.Protect. A deletion goes to all fronts, since the address may have moved.
func (e *engine) protect(u ipsec.Update) {
	holder, payload := e.p.holder(u.Set.Local), encodeSet(u)
	for _, f := range e.p.links.fronts() {
		if u.Until != 0 && f.node != holder || !errors.Is(f.Notify(rpc.Protect, payload), link.ErrFull) {
			continue
		}
		if e.p.count("link_full"); e.setsLost.CompareAndSwap(false, true) {
			time.AfterFunc(reportEvery, func() {
				e.setsLost.Store(false)
				for _, f := range e.p.links.fronts() {
					e.tellSets(f)
				}
			})
		}
	}
}

// tellSets gives a front the security associations at the addresses that it holds. It waits
// while the link is full, and ends with it.
func (e *engine) tellSets(f *front) {
	r, ok := e.role.(role.Protector)
	if !ok {
		return
	}
	for _, id := range r.Sets() {
		if !f.whenNotFull(func() (err error) {
			r.WithSet(id, func(u ipsec.Update) {
				if e.p.holder(u.Set.Local) == f.node {
					err = f.Notify(rpc.Protect, encodeSet(u))
				}
			})
			return err
		}) {
			return
		}
	}
}

func encodeSet(u ipsec.Update) []byte {
	u.Sent = time.Now().UnixMilli()
	return rpc.Encode(u)
}
