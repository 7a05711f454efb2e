package p2p

import (
	"log/slog"
	"strings"
	"testing"
)

func TestAnUpgradedPNGetsAKeyringWithoutAnError(t *testing.T) {
	ring, err := NewRing(domain, nil)
	must(t, err)
	var log strings.Builder
	_, err = Node{Dir: t.TempDir(), Log: slog.New(slog.NewTextHandler(&log, nil))}.openTrust(newSettings(ring, ""), nil)
	if must(t, err); log.Len() > 0 {
		t.Errorf("it logs %s", &log)
	}
}
