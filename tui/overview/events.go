package overview

import (
	"context"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/journal"
	"bellwether/tui/view"
)

const (
	maxEvents     = 60 // the most that a panel shows
	auditSpan     = 24 * time.Hour
	auditInterval = 5 * time.Second // and at once after a failover
	clockSkew     = time.Minute     // between two leaders
)

// Changes are the events between two statuses that the audit log does not have.
func Changes(before, now api.Status, at time.Time) []view.Event {
	var events []view.Event
	add := func(style draw.Style, format string, args ...any) {
		events = append(events, view.Event{At: at, Text: fmt.Sprintf(format, args...), Style: style})
	}
	for _, n := range now.Nodes {
		i := slices.IndexFunc(before.Nodes, func(old api.Node) bool { return old.Name == n.Name })
		if i < 0 && n.Joining {
			add(draw.Normal, "● %s is joining", n.Name)
		}
		if i < 0 {
			continue
		}
		old := before.Nodes[i]
		if old.Connected && n.Down() {
			add(draw.Bad, "✗ %s is down", n.Name)
		} else if !old.Connected && n.Connected {
			add(draw.Good, "● %s is up", n.Name)
		}
		switch {
		case old.Holder == n.Holder, n.Service == "", old.Service == "": // a node that starts knows no addresses yet
		case n.Holder != "":
			add(draw.Warn, "→ %s moved to %s", n.Service, n.Holder)
		default:
			add(draw.Good, "← %s is back at %s", n.Service, n.Name)
		}
	}
	if HasMajority(before) && !HasMajority(now) {
		add(draw.Bad, "✗ quorum is lost")
	}
	if now.Leader != "" && now.Leader != before.Leader {
		add(draw.Normal, "● %s is the leader", now.Leader)
	}
	return events
}

// HasMajority is also true during an election, when Status.Quorum is not.
func HasMajority(s api.Status) bool {
	up, all := s.Voters()
	return s.Quorum || up > all/2
}

// audit holds the newest entries of the audit log.
type audit struct {
	entries []api.AuditEntry // the oldest first
	err     error
	askedAt time.Time
	waiting bool
	epochs  uint64 // their sum when the log was last asked for
}

func (a audit) update(c *view.Context, m view.Msg) (audit, []view.Ask) {
	var epochs uint64
	for _, w := range c.Status.Workers {
		epochs += w.Epoch
	}
	switch m := m.(type) {
	case view.Opened:
	case view.Tick, view.News:
		if a.waiting || c.Lost != "" || epochs == a.epochs && c.Now.Sub(a.askedAt).Abs() < auditInterval {
			return a, nil
		}
	case view.Answer:
		a.waiting, a.err = false, m.Err
		if log, ok := m.Value.(api.AuditLog); ok && len(log.Entries) > 0 {
			older := slices.DeleteFunc(slices.Clone(a.entries), func(e api.AuditEntry) bool { return e.Seq >= log.Entries[0].Seq })
			all := slices.Concat(older, log.Entries)
			a.entries = slices.Clone(all[max(0, len(all)-maxEvents):])
		}
		return a, nil
	default:
		return a, nil
	}
	since := c.Now.Add(-auditSpan)
	if n := len(a.entries); n > 0 {
		since = a.entries[n-1].At.Add(-clockSkew)
	}
	a.askedAt, a.waiting, a.epochs = c.Now, true, epochs
	return a, []view.Ask{view.Call{Name: "audit", Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return c.Audit(ctx, since)
	}}}
}

// panel draws the newest events, the newest at the bottom.
func (a audit) panel(c *view.Context, w, h int) []string {
	events := slices.Clone(c.Events)
	for _, e := range a.entries {
		events = append(events, view.Event{At: e.At, Cell: journal.Describe(e)})
	}
	slices.SortStableFunc(events, func(x, y view.Event) int { return x.At.Compare(y.At) })
	if s := c.Status.Spread; s != nil {
		events = append(events, view.Event{At: c.At, Cell: draw.Text("→ users: " + s.String())})
	}
	if b := c.Status.Backlog; b != nil {
		events = append(events, view.Event{At: c.At, Text: fmt.Sprintf("→ backlog: %d wait, up to %d s", b.Waiting, b.LongestMS/1000), Style: draw.Warn})
	}
	var lines []string
	for _, e := range events[max(0, len(events)-max(0, h-2)):] {
		at := e.At.In(c.Now.Location()).Format(time.TimeOnly)
		lines = append(lines, draw.Dim.In(at)+" "+e.Style.In(draw.Cut(draw.Clean(e.Text), w-len(at)-5)))
	}
	note := ""
	switch {
	case a.err != nil:
		note = draw.Warn.In("no audit log")
	case len(lines) == 0 && !a.waiting:
		lines = []string{draw.Dim.In("No events in the last 24 hours.")}
	}
	return draw.Panel("Events", note, draw.Indent(lines), w, h)
}
