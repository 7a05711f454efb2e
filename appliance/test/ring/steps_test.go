//go:build integration || soak

package ring

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/sites"
)

func (b *bed) kill(some ...*sites.Site) step {
	return step{name: fmt.Sprint("kill ", some), seconds: 1, change: func(*testing.T) {
		sites.Kill(some...)
		b.down = some
	}}
}

// restart undoes kill.
func (b *bed) restart() step {
	return step{name: "restart", seconds: 1, change: func(t *testing.T) {
		for _, s := range b.down {
			must(t, s.Run())
		}
		b.down = nil
		sites.AwaitRing(t, b.Sites...)
	}}
}

func (b *bed) unplug(some ...*sites.Site) step {
	return step{name: fmt.Sprint("unplug ", some), seconds: 1, change: func(t *testing.T) {
		for _, s := range some {
			s.Unplug(t)
		}
		b.down = some
	}}
}

func (b *bed) join() step {
	return step{name: "join", seconds: 1, lossless: true, change: func(t *testing.T) {
		b.Join(t)
		sites.AwaitRing(t, b.up()...)
	}}
}

func (b *bed) leave(s *sites.Site) step {
	return step{name: fmt.Sprint(s, " leaves"), seconds: 1, change: func(t *testing.T) {
		b.Leave(t, s)
		sites.AwaitRing(t, b.up()...)
	}}
}

// TestSippIsServedWhilePNsComeAndGo is one ring's story. In each step sipp registers and
// calls over UDP and TCP at every PN; after it no acknowledged registration is missing, and
// every phone takes a call.
//
//test:soak
func TestSippIsServedWhilePNsComeAndGo(t *testing.T) {
	b := newBed(t, e2e.Binary(t))
	owner := b.Owner(t, slices.Min(slices.Collect(maps.Keys(b.contacts()))))
	b.run(b.kill(owner), b.restart(), b.join(), b.leave(b.Sites[0]))
	b.run(b.unplug(b.Sites[0], b.Sites[4]))
}
