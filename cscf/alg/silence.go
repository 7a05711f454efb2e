package alg

import (
	"context"
	"slices"
	"time"

	"bellwether/cscf/service/release"
	"bellwether/media/relay/session"
)

// Silence alone ends no call. It is reported to the S-CSCFs, which probe the party.

const (
	mediaTimeout   = 30 * time.Second // without a packet from a side
	reportInterval = 10 * time.Second
	maxSilent      = 2000 // parties in one query
)

// hear notes which sides have sent a packet of any kind since the last report.
func (g *leg) hear(r session.Report, now time.Time) {
	fresh := g.confirmed() == nil || now.Sub(g.reported) > reportInterval // nothing is known of the time before
	for side, last := range r.LastFrom {
		if fresh || !last.Equal(g.report.LastFrom[side]) {
			g.heard[side] = now
		}
	}
}

// flowing reports whether a relayed stream of the dialog is not on hold.
func (d *dialog) flowing() bool {
	for i, m := range d.Agreed[access] {
		if m.Mode.relayed() && !m.Held && !d.Agreed[core][i].Held {
			return true
		}
	}
	return false
}

// reportSilence runs after the reports of a poll, with mu held.
func (a *ALG) reportSilence(now time.Time) {
	if a.cfg.Query == nil || now.Sub(a.silenceReported) < reportInterval {
		return
	}
	a.silenceReported = now
	var silent []release.Silence
	for _, g := range a.live {
		for side, heard := range g.heard {
			if d := g.confirmed(); d != nil && !g.HoldOnly && now.Sub(g.reported) < maxReportAge && g.reported.Sub(heard) >= mediaTimeout {
				callID, caller := g.listed()
				silent = append(silent, release.Silence{
					CallID: release.Listed(callID), Callee: Direction(side) != caller, Held: !d.flowing() || g.Ringback, Trunk: g.Trunk != "",
				})
			}
		}
	}
	for some := range slices.Chunk(silent, maxSilent) {
		go func() { a.keepSessions(a.cfg.Query.Report(context.Background(), a.cfg.State(), some)) }()
	}
}

// keepSessions keeps the ports of silent calls that are still established.
func (a *ALG) keepSessions(callIDs []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range a.listedAs(callIDs) {
		if g.confirmed() != nil {
			g.seen = time.Now()
		}
	}
}
