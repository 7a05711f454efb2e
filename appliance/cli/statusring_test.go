package cli

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"bellwether/appliance/ops/p2p"
)

// startPN runs a PN until stop or the end of the test. Its log is the file "log" of its directory.
func startPN(t *testing.T, number byte, s p2p.Settings) (dir string, stop func()) {
	dir, err := os.MkdirTemp("", "pn") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = log.Close(), os.RemoveAll(dir) })
	if s.Bootstrap == "" {
		s.Ring, _ = p2p.NewRing("example.org", nil) // the domain is valid
	}
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	n := p2p.Node{Dir: dir, Version: "v1", Log: slog.New(slog.NewTextHandler(log, nil)), Ready: func(p2p.Settings) { close(ready) }}
	s.Address, s.SIPPort, s.RingPort = pnAddress(number), 15060, 17500
	go func() { ended <- n.Create(ctx, s) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	select {
	case <-ready:
	case err := <-ended:
		ended <- err
		t.Fatal(err)
	}
	return dir, stop
}

func pnAddress(number byte) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 128 | byte(os.Getpid()>>8), byte(os.Getpid()), number})
}

func TestTheOrdinaryCommandsFindAPN(t *testing.T) {
	dir, _ := startPN(t, 1, p2p.Settings{})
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
		{"backup restore --yes --user 1001 " + file, "1 user, with the passwords of then: 1001", OK},
		{"drill --yes", "a drill is for a cluster, and this is a PN; run", Failed},
		{"ban list", "a ring has no list of bans", Failed},
		{"cluster srv", "is for a cluster", Failed},
	} {
		if r := run(t, Hooks{}, "", strings.Fields(step.line)...); r.code != step.code || !strings.Contains(r.out+r.err, step.want) {
			t.Errorf("%s: got %+v, want %q and the exit code %d", step.line, r, step.want, step.code)
		}
	}
}
