//go:build !race || soak

package branches

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// TestFixedChainsOfTenBranches plays a few chains of playChain; make sim CHAINS=n plays fresh ones.
//
//test:long
func TestFixedChainsOfTenBranches(t *testing.T) { playChains(t, 1, 2) }

// In this chain a PN shows a name of which the user's new owner has not heard, and changes it.
//
//test:long
func TestAnEditReplacesWhatItsOperatorWasShown(t *testing.T) { playChains(t, 824150216, 1) }

const chainSteps = 8

func playChains(t *testing.T, first, n uint64) {
	for seed := first; seed < first+n; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			playChain(t, seed)
		})
	}
}

// playChain has operators change a ring of ten branches while links are cut, also in one direction,
// and PNs restart. The phones of a branch register and call each other throughout. After each heal all
// branches call each other and agree, and no acknowledged change is lost without a trace.
func playChain(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	simulate(t, 8, 2, 2, func(f *firm) {
		some := func(n int) (picked []*branch) {
			for _, i := range random.Perm(len(f.branches))[:n] {
				picked = append(picked, f.branches[i])
			}
			return picked
		}
		users, l := turnover{firm: f, names: map[string][]string{}}, newLedger(f, random)
		var newcomers []*desk
		heal := func() {
			f.Log("heal")
			f.net.Restore()
			l.cut = map[[2]*branch]bool{}
			f.within(time.Minute, f.callAcross)
			time.Sleep(time.Minute) // for the owners' audits
			l.check()
			f.must(users.check())
			at, user := some(1)[0], fmt.Sprint(800+len(newcomers))
			f.must(f.branches[0].addAt(user, at.peer()))
			newcomers = append(newcomers, at.newDesk(user, password))
			time.Sleep(time.Second)
		}
		for range chainSteps {
			side := some(1 + random.IntN(4))
			switch random.IntN(8) {
			case 0, 1, 2:
				f.Log("cut off", side)
				l.sever(side, f.without(side...))
				l.sever(f.without(side...), side)
			case 3, 4:
				f.Log("nothing reaches", side[0])
				l.sever(f.without(side[0]), side[:1])
			case 5:
				heal()
				continue
			default:
				f.Log("restart", side[0])
				side[0].restart()
			}
			time.Sleep(time.Duration(random.Int64N(int64(4 * time.Second))))
			l.act(side[0])
			f.must(f.callWithinEach())
			f.must(f.register())
			f.must(concurrently(newcomers, func(d *desk) error { return d.Register(f.Context()) }))
			for _, b := range append(some(2), side[0]) {
				l.act(b)
			}
			for _, b := range some(2) {
				users.act(b, random)
			}
		}
		heal()
	})
}
