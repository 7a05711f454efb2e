//go:build integration || soak

package media

import (
	"context"
	"slices"
	"testing"
	"time"
)

// longestSilence runs f, and returns the longest time in which one of the phones decoded no packet.
func longestSilence(ctx context.Context, phones []*phone, f func()) time.Duration {
	return longestPause(ctx, phones, func(p *phone) int64 { _, size := p.recording(); return size }, f)
}

// longestPause runs f, and returns the longest time in which a count of one of the phones stalled.
func longestPause(ctx context.Context, phones []*phone, count func(*phone) int64, f func()) time.Duration {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan time.Duration, len(phones))
	for _, p := range phones {
		go func() {
			var longest time.Duration
			var size int64
			for last, tick := time.Now(), time.Tick(5*time.Millisecond); ctx.Err() == nil; <-tick {
				if now := count(p); now != size {
					longest, last, size = max(longest, time.Since(last)), time.Now(), now
				}
			}
			results <- longest
		}()
	}
	f()
	cancel()
	var longest time.Duration
	for range phones {
		longest = max(longest, <-results)
	}
	return longest
}

// BenchmarkGapInSound unplugs the relay's node during one call
// between two NATs, and gives the node its address back. Run it with -benchtime 20x.
func BenchmarkGapInSound(b *testing.B) {
	s := newSite(b)
	if *withOffload {
		s.permitOffload(b)
	}
	phones := []*phone{s.behindNAT(b, 0, ""), s.behindNAT(b, 1, "")}
	call(b, phones[0], phones[1])
	gaps := map[string][]time.Duration{}
	measure := func(name string, fault func()) {
		gaps[name] = append(gaps[name], longestSilence(b.Context(), phones, func() {
			fault()
			talk(b, phones[0], phones[1])
		}).Round(time.Millisecond))
	}
	for i := 0; b.Loop(); i++ {
		node := s.relayOf(b, phones[i%2])
		if *withOffload {
			s.awaitKernel(b, node)
		}
		measure("unplug", func() { s.unplug(b, node) })
		measure("return", func() {
			s.lan.Plug(b, node+1)
			s.giveBack(b, node)
		})
	}
	for name, all := range gaps {
		b.Log(name, all)
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2].Seconds(), name+"-p50-s")
		b.ReportMetric(all[(len(all)*95+99)/100-1].Seconds(), name+"-p95-s")
	}
}
