package scscf

import (
	"net/netip"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/role"
)

// Kind returns the S-CSCF as a kind of worker. Its roles are of type *CSCF. The
// fields of cfg that role.Env also has are taken from there, and the HSS from newHSS.
func Kind(cfg Config, newHSS func(role.Env) hss.HSS) role.Kind {
	return role.Kind{Name: state.SCSCF, Start: func(env role.Env) (role.Role, error) {
		cfg := cfg
		cfg.Clock = env.Clock
		cfg.Group, cfg.Sealer, cfg.Doubted, cfg.Log = env.Group.ID, env.Sealer, env.Doubted, env.Log
		cfg.RouteAddr = func() netip.AddrPort { return env.RouteAddr(netip.Addr{}) }
		cfg.Charge, cfg.HSS = env.Charge, newHSS(env)
		cfg.Do, cfg.Query = env.Do, env.Query
		cfg.Emergency = env.Emergency
		c := New(cfg, env.Host, env.Store)
		c.Load()
		return c, nil
	}}
}

var (
	_ role.Registrar    = (*CSCF)(nil)
	_ role.CallLister   = (*CSCF)(nil)
	_ role.ClockWatcher = (*CSCF)(nil)
	_ role.Refuser      = (*CSCF)(nil)
)

// Stats implements role.Role.
func (c *CSCF) Stats() role.Stats {
	f := c.Figures()
	return role.Stats{
		Users: f.Users, Calls: f.Calls, Begun: f.Begun, Lost: f.Lost, LostAt: f.LostAt,
		Rejected: f.Rejected, Registered: f.Registered, Started: f.Started, Counters: c.counters.Snapshot(),
		ServersDown: c.servers.down(),
	}
}

// Lookup implements role.Registrar.
func (c *CSCF) Lookup(aor string) []role.Binding {
	reg, ok := c.Registration(aor)
	if !ok {
		return nil
	}
	var out []role.Binding
	for _, b := range reg.Contacts {
		out = append(out, role.Binding{Contact: b.URI, Path: b.Path, Q: b.Q, Expires: b.Expires})
	}
	return out
}
