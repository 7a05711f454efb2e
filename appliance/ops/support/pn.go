package support

import (
	"context"
	"encoding/base64"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/checkup"
	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

// GatherPN is Gather for the PN of a directory. Its status has the list of PNs and the alarms.
func GatherPN(ctx context.Context, dir, version string, since time.Duration) ([]File, error) {
	all := ofMachine(ctx, version, since, "bellwether-pn")
	all.add(ctx, "check.json", func(ctx context.Context) ([]byte, error) { return indented(checkup.PN(ctx, dir), nil) })
	s, err := p2p.Load(dir)
	known, pns := pnSecrets(dir, s), []netip.Addr{s.Address, s.Public}
	s.Ring.Secret = nil
	all.add(ctx, "config.json", func(context.Context) ([]byte, error) { return indented(s, err) })
	admin := api.New(p2p.Client{Dir: dir}.Socket())
	defer admin.Close()
	all.add(ctx, "settings.json", func(ctx context.Context) ([]byte, error) { return indented(admin.Settings(ctx)) })
	if s.Metrics.IsValid() {
		all.add(ctx, "metrics.txt", func(ctx context.Context) ([]byte, error) { return metrics(ctx, s.Metrics) })
	}
	all.add(ctx, "status.json", func(ctx context.Context) ([]byte, error) {
		status, err := admin.Status(ctx)
		for _, n := range status.Nodes {
			a, _ := netip.ParseAddrPort(n.Address)
			pns = append(pns, a.Addr())
		}
		return indented(status, err)
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return clean(all, newMasker(slices.DeleteFunc(pns, func(a netip.Addr) bool { return !a.IsValid() })...), known)
}

// privateKey finds the keys of the PN and of the CA, also in a damaged keyring.
var privateKey = regexp.MustCompile(`"key":"([^"]+)`)

func pnSecrets(dir string, s p2p.Settings) []string {
	all := append(wordsOf(backup.KeyFile(dir), s.Key), base64.RawStdEncoding.EncodeToString(s.Ring.Secret))
	for _, found := range privateKey.FindAllStringSubmatch(strings.Join(wordsOf(filepath.Join(dir, p2p.TrustFile)), ""), -1) {
		all = append(all, found[1])
	}
	return slices.DeleteFunc(all, tooShort)
}
