//go:build integration || soak

package diameter

import (
	"net/netip"
	"path/filepath"
	"testing"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/kamailio"
	"bellwether/appliance/test/e2e/process"
	"bellwether/packaging/eventually"
)

// startKamailio starts the P-, I- and S-CSCF of make bench-peer at .11 to .13 of a
// network whose HSS is at .10, and returns the address of the P-CSCF.
func startKamailio(t *testing.T, network string) netip.AddrPort {
	dir := e2e.Dir(t)
	files, _ := filepath.Glob("../../lab/bench/peer/files/*")
	pairs := []string{
		"@NET@", network,
		// Kamailio's default, MD5, wants the password in the clear.
		`ims_www_challenge("MAR_DONE", HOME);`,
		`if ($tU =~ "^sim") { ims_www_challenge("MAR_DONE", HOME, "AKAv1-MD5"); } else { ims_www_challenge("MAR_DONE", HOME, "3GPP-Digest"); }`,
		`resync_auth("MAR_DONE"`, `resync_auth("RESYNCED"`,
		`route[MAR_DONE]`, `route[RESYNCED] { ims_www_challenge("MAR_DONE", HOME); exit; } route[MAR_DONE]`,
		`"registration_default_algorithm", "MD5"`, `"registration_default_algorithm", "AKAv1-MD5"`,
	}
	for _, name := range files {
		kamailio.Configure(t, dir, name, pairs...)
	}
	for _, name := range []string{"pcscf", "icscf", "scscf"} {
		kamailio.Start(t, process.Options{Dir: dir}, name+".cfg", "-m", "128", "-w", dir)
	}
	return netip.MustParseAddrPort(network + ".11:5060")
}

func TestKamailiosCSCFsUseTheEmbeddedHSS(t *testing.T) {
	t.Parallel()
	ctx, checkWire := t.Context(), capture(t, "10.77.1.0/24")
	hss := startCluster(t, `host: hss.ims.test, listen: 10.77.1.10:3868, peers: [
  {host: icscf.ims.test, role: cscf, accept: 10.77.0.0/16}, {host: scscf.ims.test, role: cscf, accept: 10.77.0.0/16}]`, "10.77.1.10")
	for _, user := range []string{"alice", "bob", "sim", "sim-ahead"} {
		provision(t, hss, user)
	}
	proxy := startKamailio(t, "10.77.1")
	awaitPeers(t, hss.Nodes[0], 2)

	alice, sim := newPhone(t, "alice", proxy), newPhone(t, "sim", proxy)
	for _, p := range []*phone.Phone{alice, sim, newPhone(t, "sim-ahead", proxy)} {
		// Kamailio sends its 401 before it stores the vector, and refuses an answer that is faster.
		eventually.NoError(t, timeout, func() error { return p.Register(ctx) })
	}
	must(t, call(ctx, alice, uri("sim"), 200))
	must(t, call(ctx, sim, uri("alice"), 200))
	must(t, call(ctx, alice, uri("bob"), 480))
	must(t, call(ctx, alice, uri("nobody"), 604))

	// Kamailio ignores the PPR, which must not hold up the RTR.
	provision(t, hss, "alice", "tel:+4930123")
	must(t, hss.Nodes[0].Admin.RemoveSubscriber(ctx, "sim@"+domain))
	checkWire("257", "300", "301", "302", "303", "304")
	must(t, call(ctx, alice, uri("sim"), 604))
}
