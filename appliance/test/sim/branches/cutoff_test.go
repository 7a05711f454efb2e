//go:build !race || soak

package branches

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
)

//test:long
func TestTenBranchesServeTheirPhonesWhenAllAreCutOff(t *testing.T) {
	simulate(t, 8, 2, desksOfTen, func(f *firm) {
		for _, b := range f.branches {
			f.cutOff(b)
		}
		f.must(f.callWithinEach()) // before any PN has noticed
		f.must(f.register())
		f.must(f.callWithinEach())
		f.Logf("all %d phones have registered, and all %d calls within a branch have connected", 10*desksOfTen, 10*desksOfTen*(desksOfTen-1))

		for _, b := range f.branches[6:] {
			began := time.Now()
			b.restart()
			f.must(errors.Join(b.callWithin(), b.register()))
			if took := time.Since(began); took > 2*time.Second {
				f.Errorf("%v has served its phones %v after its restart", b, took)
			}
		}
		f.net.Restore()
		f.within(45*time.Second, f.callAcross)
	})
}

//test:long
func TestASlowWANDelaysNoCallWithinABranch(t *testing.T) {
	const roundTrip = 600 * time.Millisecond
	simulate(t, 9, 1, 2, func(f *firm) {
		slowest := func(callee func(*branch) *desk) time.Duration {
			rung := make([]time.Duration, len(f.branches))
			f.must(concurrently(f.branches, func(b *branch) (err error) {
				rung[b.number-1], err = b.desks[0].call(callee(b).uri())
				return err
			}))
			return slices.Max(rung)
		}
		nextDesk := func(b *branch) *desk { return b.desks[1] }
		time.Sleep(10 * time.Second) // for the fingers
		before := slowest(nextDesk)
		f.setRoundTrip(roundTrip)
		local := slowest(nextDesk)
		var remote time.Duration
		for distance := 1; distance < 4; distance++ {
			remote = max(remote, slowest(func(b *branch) *desk { return f.branches[(b.number-1+distance)%len(f.branches)].desks[1] }))
		}
		f.Logf("the slowest ringback: next desk %v, without delay %v; another branch %v, %.2f round trips", local, before, remote, remote.Seconds()/roundTrip.Seconds())
		if local > before+100*time.Millisecond || remote > 3*roundTrip+50*time.Millisecond {
			f.Error("want at most 0.1 s more for the next desk, and 3 round trips for another branch")
		}

		b, began := f.branches[4], time.Now()
		b.restart()
		f.must(errors.Join(b.callWithin(), b.register()))
		f.Logf("a restarted PN has connected and registered its phones after %v", time.Since(began))
		if time.Since(began) > 2*time.Second {
			f.Error("want at most 2 s")
		}
	})
}

func TestACallIntoACutOffBranchIsRefusedSoon(t *testing.T) {
	simulate(t, 3, 0, 1, func(f *firm) {
		f.cutOff(f.branches[2])
		began := time.Now()
		r, err := f.branches[0].desks[0].Call(f.Context(), f.branches[2].desks[0].uri(), phone.CallOptions{})
		if took := time.Since(began); err != nil || r.Status != 480 || took > 7*time.Second {
			f.Errorf("%d %s after %v, %v; want 480 within 7 s", r.Status, r.Reason, took, err)
		}
	})
}

// tiers runs a test for a branch with a super node and for one with an ordinary node, in a ring of
// six. hq is another branch.
func tiers(t *testing.T, desks int, run func(f *firm, hq, b *branch)) {
	for i, name := range []string{"a super node", "an ordinary node"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 5, 1, desks, func(f *firm) { run(f, f.branches[0], f.branches[4+i]) })
		})
	}
}

//test:long -run ^a_super_node$
func TestChangesDuringACutTakeEffectAtTheHeal(t *testing.T) {
	tiers(t, 4, func(f *firm, hq, b *branch) {
		changed, removed, travelling, caller := b.desks[0], b.desks[1], b.desks[2], b.desks[3]
		f.cutOff(b)
		time.Sleep(5 * time.Second)
		hq.setPassword(changed.user, "new")
		f.must(hq.removeUser(removed.user))
		f.must(hq.newDesk(travelling.user, password).Register(f.Context()))
		f.must(b.register())
		f.must(b.callWithin())

		reconfigured := b.newDesk(changed.user, "new")
		if got := reconfigured.registration(); got != 480 {
			f.Fatalf("the new password gets %d in the branch that is cut off, want 480", got)
		}
		f.net.Restore()
		f.within(15*time.Second, func() error {
			got := reconfigured.registration()
			if got == 403 {
				f.Fatal("the right password gets 403")
			} else if got != 200 {
				return fmt.Errorf("the new password gets %d", got)
			}
			return nil
		})
		time.Sleep(5 * time.Second)
		u, err := hq.Directory.LookupUser(f.Context(), travelling.user)
		if f.must(err); len(u.Contacts) != 2 {
			f.Errorf("the user who has registered on both sides has the contacts %+v", u.Contacts)
		}

		f.cutOff(b) // the copies have the changes, too
		time.Sleep(5 * time.Second)
		for _, d := range []*desk{changed, removed} {
			if _, err := d.call(caller.uri()); err == nil || d.registration() == 200 {
				f.Errorf("%s still calls or registers with the former password", d.user)
			}
		}
		if _, err := caller.call(removed.uri()); err == nil {
			f.Error("the removed user is still called")
		}
		_, err = reconfigured.call(caller.uri())
		f.must(err)
	})
}

func TestAChangedPasswordReachesTheBranchAtOnce(t *testing.T) {
	tiers(t, 3, func(f *firm, hq, b *branch) {
		for _, d := range b.desks[1:] {
			hq.setPassword(d.user, "new")
			if r, _ := d.Call(f.Context(), b.desks[0].uri(), phone.CallOptions{}); r.Status != 403 {
				f.Errorf("a call of %s with the former password gets %d, want 403", d.user, r.Status)
			}
			_, err := b.newDesk(d.user, "new").call(b.desks[0].uri())
			f.must(err)
		}
	})
}

func TestAnOrdinaryNodeIsListedAsDownUntilItLeavesOrIsForgotten(t *testing.T) {
	simulate(t, 2, 2, 0, func(f *firm) {
		hq, lost, leaving := f.branches[0], f.branches[2], f.branches[3]
		lists := func(want string) {
			f.Helper()
			f.within(5*time.Second, func() error {
				ring, err := hq.Directory.Ring(f.Context())
				got := ""
				for _, m := range ring.PNs {
					got += map[bool]string{true: "up ", false: "down "}[m.Up]
				}
				if err != nil || got != want {
					return fmt.Errorf("the PNs are %q, %v; want %q", got, err, want)
				}
				return nil
			})
		}
		time.Sleep(time.Second)
		f.cutOff(lost)
		time.Sleep(20 * time.Second)
		lists("up up down up ")
		f.must(leaving.LeaveRing(f.Context(), leaving.peer(), false))
		lists("up up down ")
		f.must(hq.Directory.Forget(f.Context(), lost.peer()))
		lists("up up ")

		f.net.Restore()
		time.Sleep(15 * time.Second)
		lists("up up up ")
	})
}

func TestAStrangerMakesAPNStoreNothing(t *testing.T) {
	simulate(t, 3, 1, 1, func(f *firm) {
		time.Sleep(5 * time.Second)
		b := f.branches[3]
		before := fmt.Sprint(b.host.Image())
		for _, user := range []string{"nobody", f.branches[0].desks[0].user} {
			if got := b.newDesk(user, "guessed").registration(); got != 403 {
				f.Errorf("%s gets %d, want 403", user, got)
			}
		}
		time.Sleep(time.Second)
		if fmt.Sprint(b.host.Image()) != before {
			f.Error("the PN has written to its disk")
		}
	})
}
