package kinds

import (
	"cmp"

	"bellwether/appliance/config"
	"bellwether/cscf/role"
	"bellwether/media/mediaserver/voicemailworker"
)

func voicemail(cfg *config.Config) role.Kind {
	v := cfg.Voicemail
	return voicemailworker.Kind(voicemailworker.Config{
		Domain: cfg.SIP.Domain, Address: cmp.Or(v.Address, cfg.Cluster.Address.Addr()), PublicAddress: v.PublicAddress,
		RTPLow: v.RTPPorts.Low, RTPHigh: v.RTPPorts.High, MaxCalls: v.MaxCalls, MaxBytes: int64(v.StorageMB) << 20,
	})
}
