package kinds

import (
	"cmp"
	"path/filepath"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/p2p"
	"bellwether/cscf/role"
)

func pn(cfg *config.Config) role.Kind {
	s := p2p.Settings{
		Ring:    p2p.Ring{Domain: cfg.SIP.Domain, Aliases: cfg.Home().Aliases},
		Address: cfg.PNAddress(), Former: cmp.Or(cfg.PN.Address, cfg.Cluster.Address.Addr()), Public: cfg.PN.PublicAddress,
		SIPPort: cfg.PN.SIPPort, RingPort: cfg.PN.RingPort, PromoteAbove: p2p.DefaultPromoteAbove,
		WSPort: cfg.PN.WSPort, WSSPort: cfg.PN.WSSPort,
	}
	if cfg.TLS.Key != "" { // the certificate is a file
		s.Certificate, s.Key = cfg.TLS.Certificate, cfg.TLS.Key
	}
	return p2p.Kind(cfg.Node.Name, filepath.Join(cfg.Node.DataDir, p2p.WorkerDir), s)
}
