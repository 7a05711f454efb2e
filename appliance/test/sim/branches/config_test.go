//go:build !race || soak

package branches

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/appliance/test/sim/roundtrip"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/packaging/soak"
)

// adminClient serves the admin API of a PN.
func (b *branch) adminClient() *api.Client {
	log := slog.New(slog.DiscardHandler)
	source := pnadmin.New(b.PN, pnadmin.Config{Self: b.peer(), Domain: domain, Dir: b.TempDir(), Log: log})
	address := net.JoinHostPort(b.address().String(), "7999")
	l, err := b.lan.Listen(net.ListenConfig{}, "tcp", address)
	b.must(err)
	server := &http.Server{Handler: admin.Handler(source), BaseContext: func(net.Listener) context.Context { return admin.WithCaller(b.Context(), "root", api.Administrator) }}
	go func() { _ = server.Serve(l) }()
	c := api.Over(address, func(ctx context.Context) (net.Conn, error) { return b.lan.Dial(ctx, net.Dialer{}, "tcp", address) })
	b.Cleanup(func() { c.Close(); _ = server.Close() })
	return c
}

//test:soak -short
func TestAConfigurationFileCarriesAllThatCommandsSet(t *testing.T) {
	seed, count := soak.Seed(t), roundtrip.Count()
	simulate(t, 3, 0, 0, func(f *firm) {
		f.setRoundTrip(20 * time.Millisecond)
		c := f.branches[1].adminClient()
		roundtrip.Run(f.T, c, seed, count)
		roundtrip.Edit(f.T, c, seed, 4*count)
	})
}

func TestTheExampleOfAnOfficeApplies(t *testing.T) {
	simulate(t, 3, 0, 0, func(f *firm) { roundtrip.Office(f.T, f.branches[1].adminClient()) })
}

func TestAFileGivesARemovedUsersNumberAway(t *testing.T) {
	simulate(t, 3, 0, 0, func(f *firm) { roundtrip.GiveAway(f.T, f.branches[1].adminClient(), soak.Seed(t), 6) })
}

func TestOnlyAValueThatChangesIsChecked(t *testing.T) {
	simulate(t, 3, 0, 0, func(f *firm) { roundtrip.Doubts(f.T, f.branches[1].adminClient()) })
}

func TestPNsPassTheirNamesOnInOneApply(t *testing.T) {
	simulate(t, 3, 0, 0, func(f *firm) { roundtrip.Rename(f.T, f.branches[1].adminClient()) })
}
