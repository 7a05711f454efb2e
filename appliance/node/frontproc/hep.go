package frontproc

import (
	"cmp"

	"bellwether/appliance/config"
)

// startHEP starts the exporter of SIP traces, which follows reloads.
func (p *Process) startHEP(o Options) {
	apply := func(cfg *config.Config) {
		h := cfg.HEP
		h.NodeName = cmp.Or(h.NodeName, cfg.Node.Name)
		p.hep.Configure(h)
		p.front.AwaitCapture()
	}
	if o.OnReload == nil {
		apply(p.cfg)
		return
	}
	o.OnReload(apply)
}
