//go:build soak

package release

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// The callee's S-CSCF moves to the other version and back, each time while a call rings.
func TestARingingCallReachesTheMailboxAcrossVersions(t *testing.T) {
	today := build(t, "../../..", todaysVersion)
	eachReleaseWith(t, func(r *release) bool { return !r.first() }, func(t *testing.T, r *release) {
		spec := localSpec(clusterDomain, 2)
		spec.Binary = filepath.Join(e2e.Dir(t), "launcher")
		check(t, os.WriteFile(spec.Binary, []byte(launcher), 0o700))
		u := &upgrade{t: t, cluster: e2e.Create(t, spec)}
		n := u.cluster.Nodes[0]
		u.install(n, today)
		u.install(u.cluster.Nodes[1], build(t, filepath.Join(os.Getenv(insideVariable), r.name), r.name))
		check(t, u.cluster.Start())
		check(t, u.cluster.WaitReady(hangContext(t)))
		addSubscribers(t, n.Admin, []string{"alice", "bob"})
		check(t, u.command(n, "voicemail set bob --ring 8s"))
		register := func(user string) *phone.Phone {
			p, err := phone.New(phone.Config{
				AOR: "sip:" + user + "@" + clusterDomain, Password: e2e.Password, Domain: clusterDomain, Proxy: n.P(), LocalIP: localhost, Quiet: true, Mode: phone.NoAnswer,
			})
			check(t, err)
			t.Cleanup(p.Close)
			check(t, p.Register(hangContext(t)))
			return p
		}
		alice, _ := register("alice"), register("bob")
		bob, err := n.Admin.User(hangContext(t), "bob")
		check(t, err)
		u.waitFor("the standbys are in sync", n, func(s api.Status) bool { return crowd.Whole(s.Workers) == nil })
		for _, verb := range []string{"failover", "giveback"} {
			moved := make(chan error, 1)
			result, err := alice.Call(hangContext(t), "sip:bob@"+clusterDomain, phone.CallOptions{
				Hold: 10 * time.Millisecond, CancelAfter: 20 * time.Second,
				OnRinging: sync.OnceFunc(func() { go func() { moved <- u.command(n, "worker "+verb+" "+bob.SCSCF.Home+" --yes") }() }),
			})
			if err != nil || result.Status != 200 || len(moved) == 0 {
				t.Fatalf("%s: got %d, %v, after %d moves; want 200 after one", verb, result.Status, err, len(moved))
			}
			check(t, <-moved)
		}
	})
}
