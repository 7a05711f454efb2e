package cli

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
)

func TestTheOrdinaryCommandsFindAPN(t *testing.T) {
	dir, err := os.MkdirTemp("", "pn") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	ring, _ := p2p.NewRing("example.org", nil) // the domain is valid
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	n := p2p.Node{Dir: dir, Version: "v1", Log: slog.New(slog.DiscardHandler), Ready: func(p2p.Settings) { close(ready) }}
	address := netip.AddrFrom4([4]byte{127, 128 | byte(os.Getpid()>>8), byte(os.Getpid()), 1})
	go func() {
		ended <- n.Create(ctx, p2p.Settings{Ring: ring, Address: address, SIPPort: 15060, RingPort: 17500})
	}()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	select {
	case <-ready:
	case err := <-ended:
		ended <- err
		t.Fatal(err)
	}
	t.Setenv(pnDirVariable, dir)
	csv, file := filepath.Join(dir, "users.csv"), filepath.Join(dir, "monday.tar")
	write(t, csv, "username,password\n1001,first-secret\n")
	for _, step := range []struct {
		line, want string
		code       int
	}{
		{"status", "Ring         example.org, 1 of 1 PNs up\n", OK},
		{"subscriber import " + csv, "1 subscriber added", OK},
		{"user list --socket " + filepath.Join(dir, "admin.sock"), "PN  OWNER", OK},
		{"backup create " + file, "holds 1 subscriber", OK},
		{"subscriber remove 1001", "is removed", OK},
		{"backup restore --node-only --yes " + file, "has a PN already", Failed},
		{"backup restore --yes " + file, "Adds         1 subscriber", OK},
		{"subscriber export", "1001@example.org,sip:1001@example.org,example.org\n", OK},
		{"ban list", "a ring has no list of bans", Failed},
		{"cluster srv", "is for a cluster", Failed},
	} {
		if r := run(t, Hooks{}, "", strings.Fields(step.line)...); r.code != step.code || !strings.Contains(r.out+r.err, step.want) {
			t.Errorf("%s: got %+v, want %q and the exit code %d", step.line, r, step.want, step.code)
		}
	}
}
