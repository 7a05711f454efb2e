package icscf

import (
	"net/netip"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/role"
)

// Kind returns the I-CSCF as a kind of worker. Its roles are of type *CSCF. The
// fields of cfg that role.Env also has are taken from there, and the HSS from newHSS.
func Kind(cfg Config, newHSS func(role.Env) hss.HSS) role.Kind {
	return role.Kind{Name: state.ICSCF, Start: func(env role.Env) (role.Role, error) {
		cfg := cfg
		cfg.Group, cfg.Sealer, cfg.Log = env.Group.ID, env.Sealer, env.Log
		cfg.ServiceAddr, cfg.HSS = env.ServiceAddr(netip.Addr{}), newHSS(env)
		return New(cfg, env.Host), nil
	}}
}

// Stats implements role.Role. An I-CSCF holds neither users nor calls.
func (c *CSCF) Stats() role.Stats { return role.Stats{} }
