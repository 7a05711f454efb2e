package frontproc

import (
	"cmp"

	"bellwether/appliance/config"
	"bellwether/controller/hep"
)

// startHEP starts the exporter of SIP traces, which follows reloads.
func (p *Process) startHEP(o Options) {
	p.hep = hep.New(p.log)
	apply := func(cfg *config.Config) {
		h := cfg.HEP
		h.NodeName = cmp.Or(h.NodeName, cfg.Node.Name)
		p.hep.Configure(h)
	}
	if o.OnReload == nil {
		apply(p.cfg)
		return
	}
	o.OnReload(apply)
}
