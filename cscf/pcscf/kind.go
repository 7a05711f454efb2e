package pcscf

import (
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/role"
	"bellwether/cscf/service/release"
)

// Kind returns the P-CSCF as a kind of worker. Its roles are of type *CSCF. The
// fields of cfg that role.Env also has are taken from there, and the HSS from newHSS.
func Kind(cfg Config, newHSS func(role.Env) hss.HSS) role.Kind {
	return role.Kind{Name: state.PCSCF, Start: func(env role.Env) (role.Role, error) {
		cfg := cfg
		cfg.Group, cfg.Sealer, cfg.Doubted, cfg.Log = env.Group.ID, env.Sealer, env.Doubted, env.Log
		cfg.ServiceAddr, cfg.RouteAddr = env.ServiceAddr, env.RouteAddr
		cfg.HSS, cfg.Do, cfg.Query = newHSS(env), env.Do, release.Client(env.Query)
		cfg.Bound, cfg.Charge, cfg.Emergency = env.Bound, env.Charge, env.Emergency
		cfg.Protect = env.Protect
		c := New(cfg, env.Host, env.Store)
		c.Load()
		c.StartIBCF(env)
		return c, nil
	}}
}

var (
	_ role.Registrar    = (*CSCF)(nil)
	_ role.ClockWatcher = (*CSCF)(nil)
	_ role.Refuser      = (*CSCF)(nil)
)

// Stats implements role.Role.
func (c *CSCF) Stats() role.Stats {
	f := c.Figures()
	return role.Stats{Users: f.Users, Lost: f.Lost, LostAt: f.LostAt, NoMediaPort: c.alg.Stats().Exhausted, Counters: c.counters.Snapshot()}
}

// Lookup implements role.Registrar.
func (c *CSCF) Lookup(aor string) []role.Binding {
	var out []role.Binding
	for _, b := range c.Bindings(aor) {
		for _, contact := range b.Contacts {
			out = append(out, role.Binding{Contact: contact, ServiceRoute: b.ServiceRoute, Expires: b.Expires, Flow: b.Flow, IPsec: c.sas.algorithms(b.Flow)})
		}
	}
	return out
}
