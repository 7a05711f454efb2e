package p2p

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/ringtrust"
)

func TestTheFormerMachineAtAnAddressIsShownAndLockedOutAlone(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2)
		holder, lost := ring[0], ring[1]
		lost.stop()
		time.Sleep(time.Minute)
		s := settingsOf(t, holder.newToken(t))
		s.Address = lost.Address
		next := start(t, newDir(t), s)
		holder.lists(t, holder, next)
		r, err := holder.Trust(t.Context())
		must(t, err)
		effects, err := ringtrust.Effects(r, next.to(api.RemovePNOp))
		if said := strings.Join(append(ringtrust.Advice(r), effects...), "\n"); err != nil || strings.Count(said, "--former") != 2 {
			t.Errorf("the operator is told %q, %v", said, err)
		}

		if advice := ringtrust.Advice(holder.change(t, next.to(api.RemoveFormerOp))); advice != nil {
			t.Errorf("the advice is still %q", advice)
		}
		holder.refusesChange(t, next.to(api.RemoveFormerOp), "no other machine")
		time.Sleep(time.Minute)
		holder.lists(t, holder, next)
		next.stop()
		lost = start(t, lost.Dir, nil)
		time.Sleep(time.Minute)
		lost.reachesNobody(t)
	})
}

func TestTheTrunkOfARemovedPNIsNamed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2)
		o := operate(t, ring[0])
		operate(t, ring[1]).provider("own", nil)
		o.awaitTrunk("own", "up")
		ring[1].stop()
		hasCause := func(want string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if trunk, err := o.Trunk(t.Context(), "own"); err != nil || !strings.Contains(trunk.Cause, want) {
				t.Errorf("the cause is %q, %v; want %q", trunk.Cause, err, want)
			}
		}
		hasCause("is down or cut off")
		r, err := ring[0].Trust(t.Context())
		must(t, err)
		if effects, err := ringtrust.Effects(r, ring[1].to(api.RemovePNOp)); err != nil || !strings.Contains(strings.Join(effects, " "), "Trunk own stops") {
			t.Errorf("the plan is %q, %v", effects, err)
		}
		ring[0].change(t, ring[1].to(api.RemovePNOp))
		hasCause("is not in the ring any more; move the trunk with 'bellwether trunk set own --pn PN'")
	})
}

//test:long
func TestAPNThatWasDownLearnsWhoHasLeft(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 5)
		time.Sleep(time.Minute)
		absent, leaver, lost := ring[1], ring[2], ring[3]
		absent.stop()
		lost.stop()
		time.Sleep(time.Minute)
		must(t, ring[0].LeaveRing(t.Context(), string(leaver.Peer()), false))
		must(t, ring[0].Forget(t.Context(), string(lost.Peer())))
		time.Sleep(time.Minute)
		absent = start(t, absent.Dir, nil)
		absent.lists(t, ring[0], absent, ring[4])

		lost = start(t, lost.Dir, nil)
		time.Sleep(time.Minute)
		lost.stop()
		awaitStatus(t, adminOf(t, absent), "3/4 up, 0 subscribers, 0 users, node_down")
	})
}
