package pcscf

import (
	"errors"
	"sync/atomic"

	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/transaction"
)

// registering holds the ids of the bindings whose REGISTER waits for its final response.
// Its size is fixed, since anybody can send a REGISTER: an id may displace another one.
type registering [1 << 12]atomic.Uint64

func (r *registering) slot(id uint64) *atomic.Uint64 { return &r[id%uint64(len(r))] }

func (r *registering) add(id uint64)      { r.slot(id).Store(id) }
func (r *registering) remove(id uint64)   { r.slot(id).CompareAndSwap(id, 0) }
func (r *registering) has(id uint64) bool { return id != 0 && r.slot(id).Load() == id }

var errRegistering = errors.New("the phone is registering")

// awaitBinding handles a request whose binding is missing or has ended. The S-CSCF uses a
// new Path before its 200 is here, which waits for the disk and for Raft. A phone that
// moves to this P-CSCF must not miss a call meanwhile.
func (c *CSCF) awaitBinding(r *transaction.Request) {
	top, _ := r.Message.TopRoute()
	own, _ := c.mine(top.URI)
	nexthop.Until(r, func() error {
		if c.registering.has(own.Binding) {
			return errRegistering
		}
		if !c.toBinding(r) {
			r.Reply(480, "", nil)
		}
		return nil
	}, func(error) { r.Reply(480, "", nil) })
}
