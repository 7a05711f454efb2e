package calls

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// traced is what the nodes said of a call or a user, for a screen that shows it.
type traced struct {
	query   api.TraceQuery
	trace   api.Trace
	live    bool   // it is asked for each second
	liveKey string // toggles live
	asking  bool
	at      time.Time // when the nodes answered last; zero: they have not
	err     error     // why there is no newer one
}

func (t traced) ask() (traced, []view.Ask) {
	t.asking = true
	q := t.query
	return t, []view.Ask{view.Call{Name: "trace", Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return c.Trace(ctx, q)
	}}}
}

// update folds what comes, and says whether that was a trace. What the nodes have
// forgotten meanwhile stays.
func (t traced) update(c *view.Context, m view.Msg) (next traced, came bool, asks []view.Ask) {
	switch m := m.(type) {
	case view.Opened, view.Tick:
		if (t.live || t.at.IsZero()) && !t.asking {
			t, asks = t.ask()
		}
	case view.Answer:
		t.asking = false
		if t.err = m.Err; m.Err == nil {
			t.at = c.Now
			if got := m.Value.(api.Trace); len(got.Messages) > 0 || len(t.trace.Messages) == 0 {
				t.trace, came = local(got, c.Now.Location()), true
			}
		}
	}
	return t, came, asks
}

// local is a trace with times of the operator's zone.
func local(t api.Trace, zone *time.Location) api.Trace {
	for i := range t.Messages {
		t.Messages[i].At = t.Messages[i].At.In(zone)
	}
	for i := range t.Events {
		t.Events[i].At = t.Events[i].At.In(zone)
	}
	return t
}

// follow is the key that asks each second. put stores it in a copy of the screen.
func (t traced) follow(put func(traced) view.Screen) view.Key {
	return view.Key{On: []string{t.liveKey}, Help: map[bool]string{false: "follow live", true: "stop following"}[t.live], Hint: true, Do: func() (view.Screen, []view.Ask) {
		var asks []view.Ask
		if t.live = !t.live; t.live && !t.asking {
			t, asks = t.ask()
		}
		return put(t), asks
	}}
}

// state says how new and how complete the trace is.
func (t traced) state(c *view.Context) draw.Cell {
	switch {
	case t.err != nil && t.at.IsZero():
		return draw.Cell{Text: "no answer", Style: draw.Bad}
	case t.err != nil:
		return draw.Cell{Text: draw.Span(c.Now.Sub(t.at)) + " old: no answer", Style: draw.Bad}
	case t.trace.Silent > 0:
		return draw.Cell{Text: "incomplete", Style: draw.Warn}
	case t.live:
		return draw.Cell{Text: "LIVE", Style: draw.Good}
	case t.trace.More:
		return draw.Cell{Text: "truncated", Style: draw.Warn}
	}
	return draw.Cell{}
}

// nothing is drawn where there are no messages.
func (t traced) nothing(w, h int) []string {
	style, text := draw.Dim, "loading ..."
	switch {
	case t.err != nil:
		style, text = draw.Bad, told(t.err)
	case !t.at.IsZero():
		style, text = draw.Normal, "No messages: the trace buffer keeps only the newest (trace.memory_mb). Press "+t.liveKey+" to follow live."
		if t.live {
			text = "Waiting for messages."
		}
	}
	return draw.Crop(words(style, text, w), w, h)
}
