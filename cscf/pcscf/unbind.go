package pcscf

import (
	"context"
	"maps"
	"net/netip"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/service"
)

var _ role.Responder = (*CSCF)(nil)

// Queries implements role.Responder.
func (c *CSCF) Queries() role.Handlers {
	all := append(c.alg.Queries(),
		role.Handle(service.IPsecQuery, c.sas.report),
		role.Handle(service.RemainingQuery, func(context.Context, role.None) (int, error) { return c.remaining(), nil }),
		role.Handle(service.PhonesQuery, func(context.Context, role.None) (map[netip.AddrPort]int, error) {
			c.table.mu.RLock()
			defer c.table.mu.RUnlock()
			return maps.Clone(c.table.proxies), nil
		}),
		role.Handle(service.RetainQuery, func(_ context.Context, id uint64) (role.None, error) {
			c.table.retain(id)
			return role.None{}, nil
		}),
		role.Handle(service.UnbindOutsideQuery, c.unbindOutside),
		role.Handle(service.UnbindQuery, func(_ context.Context, id uint64) (role.None, error) {
			durable := make(chan error, 1)
			c.table.unbind(id, func(err error) { durable <- err })
			return role.None{}, <-durable
		}),
	)
	if c.ibcf != nil {
		all = append(all, c.ibcf.Queries()...)
	}
	return all
}

func (t *table) unbind(id uint64, durable func(error)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b := t.at(id); b != nil && !b.Gone {
		if t.end(b, time.Now()); !t.holds(b.AOR) {
			t.c.users.Release(b.AOR)
		}
	}
	t.persist(id, durable)
}
