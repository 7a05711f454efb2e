package overlay

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"bellwether/ha/chord"
)

const (
	// A peer flaps from its flapOutages-th outage, until it has had none for quietPeriod.
	// Its outages are not logged meanwhile. A fault, too, is logged once in quietPeriod.
	flapOutages = 3
	quietPeriod = 2 * time.Minute
	maxReported = 256 // peers, and faults
	maxSkew     = time.Minute
)

// outages is what the log has said of a peer.
type outages struct {
	count int
	last  time.Time
	down  bool
}

// reportDown logs the outage of a member. o.mu is held, as in this whole file.
func (o *Overlay) reportDown(p chord.Peer, cause error) {
	r, known := o.outages[p]
	if r.down || !known && len(o.outages) >= maxReported || o.node.Ordinary() || !slices.Contains(o.node.DownPeers(), p) {
		return
	}
	o.outages[p] = outages{r.count + 1, time.Now(), true}
	switch count := r.count + 1; {
	case count < flapOutages:
		o.cfg.Log.Warn("a peer of the ring is down", "peer", p, "cause", cause)
	case count == flapOutages:
		o.cfg.Log.Warn("a peer of the ring flaps; its outages are not logged until it is stable", "peer", p, "cause", cause)
	}
}

// reportPeers logs the peers that are up again, or have stopped flapping.
func (o *Overlay) reportPeers(now time.Time) {
	maps.DeleteFunc(o.faults, func(_ chord.Fault, logged time.Time) bool { return now.Sub(logged) > quietPeriod })
	for p, r := range o.outages {
		down := slices.Contains(o.node.DownPeers(), p)
		if r.down && !down && slices.Contains(o.node.Peers(), p) {
			if r.down = false; r.count < flapOutages {
				o.cfg.Log.Info("a peer of the ring is up", "peer", p)
			}
		}
		if now.Sub(r.last) > quietPeriod {
			if r.count >= flapOutages {
				o.cfg.Log.Info("a peer of the ring has stopped flapping", "peer", p, "up", !down)
			}
			r.count = 0
		}
		if o.outages[p] = r; r.count == 0 && !down && (!r.down || o.node.IsDown(p) || now.Sub(r.last) > 2*quietPeriod) {
			delete(o.outages, p)
		}
	}
}

func (o *Overlay) reportFault(f chord.Fault, attrs ...any) { o.logOnce(slog.LevelWarn, f, attrs...) }

func (o *Overlay) logOnce(level slog.Level, f chord.Fault, attrs ...any) {
	if _, logged := o.faults[f]; !logged && len(o.faults) < maxReported {
		o.faults[f] = time.Now()
		o.cfg.Log.Log(o.ctx, level, f.Cause, append([]any{"peer", f.Peer}, attrs...)...)
	}
}

// reportRoute logs that a peer is forwarded to, and the end of that. l is to be its link.
func (o *Overlay) reportRoute(s *session, l *link) {
	switch forwarded := s.current != nil && s.current.via != ""; {
	case l == nil:
	case l.via != "" && !forwarded:
		o.logOnce(slog.LevelInfo, chord.Fault{Peer: s.peer, Cause: "a peer of the ring is not reached directly, and another forwards to it"}, "via", l.via)
	case l.via == "" && forwarded:
		o.logOnce(slog.LevelInfo, chord.Fault{Peer: s.peer, Cause: "a peer of the ring is reached directly again"})
	}
}

// reportClock logs a clock that would decide wrongly between the writes of a partition.
func (o *Overlay) reportClock(h hello, now time.Time) {
	if h.Clock != 0 {
		o.cfg.Clock.Note(time.Unix(h.Clock, 0))
	}
	if skew := time.Unix(h.Clock, 0).Sub(now); h.Clock != 0 && skew.Abs() > maxSkew {
		const cause = "the clock of a peer differs, so after a partition the earlier of two changes may win; set both by NTP"
		o.reportFault(chord.Fault{Peer: h.Self, Cause: cause}, "ahead", skew.Round(time.Minute))
	}
}
