package kinds

import (
	"path/filepath"
	"slices"

	"bellwether/appliance/config"
	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/voicemailworker"
)

func voicemail(cfg *config.Config) role.Kind {
	v := cfg.Voicemail
	return voicemailworker.Kind(voicemailworker.Config{
		Domain: cfg.SIP.Domain, Address: cfg.VoicemailAddress(), PublicAddress: v.PublicAddress, SyncCalls: cfg.Node.SyncCalls,
		RTPLow: v.RTPPorts.Low, RTPHigh: v.RTPPorts.High, MaxCalls: v.MaxCalls, MaxBytes: int64(v.StorageMB) << 20,
		Dir:        filepath.Join(cfg.Node.DataDir, filestore.Folder),
		OutsideHSS: slices.ContainsFunc(cfg.Diameter.Peers, func(p diameter.Peer) bool { return p.Role == "hss" }),
	})
}
