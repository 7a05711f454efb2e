//go:build integration || soak

package media

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// BenchmarkGapInServices unplugs each node in turn during a forwarded, a held and a conference call.
// A gap is the longest time in which a phone gets fewer than five datagrams, so that SIP and RTCP
// end none. Run it with -benchtime 21x.
func BenchmarkGapInServices(b *testing.B) {
	s := newSite(b)
	var p [6]*phone
	for i := range p {
		p[i] = s.behindNAT(b, i%2, "")
	}
	for _, words := range []string{"subscriber add 21 --password-stdin", "user services 21 --forward " + p[1].user, "room set 70"} {
		must(b, s.command(b, strings.Fields(words)...))
	}
	s.awaitStandbys(b)
	p[0].Send(b, "dial", "21")
	call(b, p[2], p[3])
	p[2].Send(b, "hold", "")
	p[4].Send(b, "dial", "70")
	p[5].Send(b, "dial", "70")
	goOn := func() {
		talk(b, p[0], p[1])
		p[3].receives(b)
		talk(b, p[4], p[5])
	}
	goOn()
	listeners, gaps := map[string][]*phone{"forwarded": p[:2], "held": p[3:4], "conference": p[4:]}, map[string][]time.Duration{}
	for i := 0; b.Loop(); i++ {
		fault := func() {
			s.unplug(b, i%3)
			goOn()
		}
		for name, phones := range listeners {
			inner := fault
			fault = func() {
				gap := longestPause(b.Context(), phones, func(p *phone) int64 { return p.datagrams() / 5 }, inner)
				gaps[name] = append(gaps[name], gap.Round(time.Millisecond))
			}
		}
		fault()
		s.lan.Plug(b, i%3+1)
		s.giveBack(b, i%3)
	}
	for name, all := range gaps {
		b.Log(name, all)
		slices.Sort(all)
		b.ReportMetric(all[(len(all)*95+99)/100-1].Seconds(), name+"-p95-s")
	}
}
