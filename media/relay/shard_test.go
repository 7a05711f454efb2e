package relay

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"bellwether/media/relay/session"
)

func withCores(t *testing.T, n int) {
	before := cores
	cores = n
	t.Cleanup(func() { cores = before })
}

func TestCallsThatComeAndGoStaySpreadOverTheLoops(t *testing.T) {
	withCores(t, 8)
	const calls = 100
	n, random, worst := newNode(t), rand.New(rand.NewPCG(1, 2)), 0.0
	for step := range 5 * calls {
		call := step
		if step >= calls {
			call = random.IntN(calls)
		}
		port := func(i int) netip.AddrPort { return netip.AddrPortFrom(host(20), uint16(3000+4*call+i)) }
		n.Delete(fmt.Sprint(call, 0))
		n.Delete(fmt.Sprint(call, 1))
		for i := range 1 + random.IntN(2) {
			must(t, n.Put(session.Session{ID: fmt.Sprint(call, i), Streams: []session.Stream{{
				Access: session.Side{Local: port(i), Mux: true}, Core: session.Side{Local: port(2 + i), Remote: port(3 - i), Mux: true},
			}}}))
		}
		if step >= calls {
			worst = max(worst, float64(8*slices.Max(n.SessionsByLoop()))/float64(n.Totals().Sessions))
		}
	}
	if t.Logf("the busiest loop had at most %.2f times the mean", worst); worst > 1.3 {
		t.Fail()
	}
}

func TestABusyLoopDelaysNoOther(t *testing.T) {
	withCores(t, 2)
	n := newNode(t)
	busy, _, _, _ := newSession(t)
	busy.ID = "busy"
	must(t, n.Put(busy))
	a, b := chain(t, n)
	n.with("busy", func(*call) { passes(t, a, b, audio(1, 1)) })
}

func TestSessionsOfTwoLoopsAreJoinedWithTheirMusic(t *testing.T) {
	withCores(t, 2)
	n := newPlayingNode(t)
	first, x, a, _ := newSession(t)
	second, y, b, _ := newSession(t)
	second.ID, y.Core.Splice, y.Access.Play = "second", true, music
	must(t, errors.Join(n.Put(first), n.Put(second)))
	equal(t, "apart", fmt.Sprint(n.SessionsByLoop()), "[1 1]")
	x.Core.Remote, y.Core.Remote = y.Core.Local, x.Core.Local
	must(t, errors.Join(n.Put(first), n.Put(second)))
	equal(t, "together", fmt.Sprint(n.SessionsByLoop()), "[2 0]")
	must(t, n.shards[1].loop.Close())
	passes(t, b, a, audio(1, 1))
	n.play(2 * yieldStep)
	equal(t, "size of a frame of music", len(b.Receive()), len(audio(1, 1)))
}

func TestAStreamLosesNothingWhileItMovesBetweenLoops(t *testing.T) {
	withCores(t, 2)
	n := newNode(t)
	a, b := chain(t, n)
	var wg sync.WaitGroup
	defer wg.Wait()
	other, stream, _, _ := newSession(t)
	other.ID = "other"
	wg.Go(func() {
		for range 200 {
			for _, stream.Core.Remote = range []netip.AddrPort{{}, a.to} {
				if err := n.Put(other); err != nil {
					t.Error(err)
				}
			}
			n.Delete(other.ID)
		}
	})
	for i := range 200 {
		passes(t, a, b, audio(1, i))
	}
}
