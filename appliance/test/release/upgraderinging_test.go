//go:build soak

package release

import (
	"slices"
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
	today := build(t, workingTree)
	u := newUpgrade(t, localSpec(clusterDomain, 3), previousRelease)
	n := u.cluster.Nodes[0]
	u.install(n, today)
	check(t, u.cluster.Start())
	check(t, u.cluster.WaitReady(hangContext(t)))
	users := []string{"alice", "bob", "carol"}
	addSubscribers(t, n.Admin, users)
	register := func(user string) *phone.Phone {
		p, err := phone.New(phone.Config{
			AOR: "sip:" + user + "@" + clusterDomain, Password: e2e.Password, Domain: clusterDomain, Proxy: n.P(), LocalIP: localhost, Quiet: true, Mode: phone.NoAnswer,
		})
		check(t, err)
		t.Cleanup(p.Close)
		check(t, p.Register(hangContext(t)))
		return p
	}
	var caller *phone.Phone
	var callee api.User // at the upgraded node
	for _, name := range users {
		p := register(name)
		user, err := n.Admin.User(hangContext(t), name)
		if check(t, err); callee.Identity == "" && slices.Contains(n.Workers, user.SCSCF.Home) {
			callee = user
		} else {
			caller = p
		}
	}
	check(t, u.command(n, "voicemail set "+callee.Identity+" --ring 8s"))
	u.waitFor("the standbys are in sync", n, func(s api.Status) bool { return crowd.Whole(s.Workers) == nil })
	for _, verb := range []string{"failover", "giveback"} {
		moved := make(chan error, 1)
		result, err := caller.Call(hangContext(t), callee.Identity, phone.CallOptions{
			Hold: 10 * time.Millisecond, CancelAfter: 20 * time.Second,
			OnRinging: sync.OnceFunc(func() { go func() { moved <- u.command(n, "worker "+verb+" "+callee.SCSCF.Home+" --yes") }() }),
		})
		if err != nil || result.Status != 200 || len(moved) == 0 {
			t.Fatalf("%s: got %d, %v, after %d moves; want 200 after one", verb, result.Status, err, len(moved))
		}
		check(t, <-moved)
	}
}
