package cli

import (
	"cmp"
	"net/netip"

	"bellwether/appliance/ops/p2p"
)

// pnSummary is what a PN's settings mean.
type pnSummary struct {
	File       string         `json:"file"`
	OK         bool           `json:"ok"` // always: what is wrong is an error
	Address    string         `json:"address"`
	Domain     string         `json:"domain"`
	SIP        netip.AddrPort `json:"sip"`
	Metrics    netip.AddrPort `json:"metrics,omitzero"`
	BackupHook string         `json:"backup_hook,omitempty"`
}

// checkPNSettings is config check at a PN.
func (a *app) checkPNSettings(dir string) error {
	s, err := p2p.Load(dir)
	if err != nil {
		return advisePN(err)
	}
	sum := pnSummary{p2p.SettingsFile(dir), true, string(s.Peer()), s.Ring.Domain, s.SIP(), s.Metrics, s.BackupHook}
	if a.json {
		return a.print(sum)
	}
	metrics := "none"
	if sum.Metrics.IsValid() {
		metrics = sum.Metrics.String()
	}
	return a.printLine("%s is valid\nPN           %s\nDomain       %s\nSIP          %v\nMetrics      %s\nBackup hook  %s",
		clean(sum.File), sum.Address, clean(sum.Domain), sum.SIP, metrics, clean(cmp.Or(sum.BackupHook, "none")))
}
