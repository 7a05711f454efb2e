package view

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// Reader keeps what a page shows up to date while it is shown.
type Reader[T any] struct {
	Name   string        // tells a screen's further Readers from its first
	Within time.Duration // that of its Call
	Value  T
	Read   bool  // there was an answer
	Err    error // of the last question

	at    time.Time // of the last answer
	asked bool      // an answer is awaited
}

func (r Reader[T]) call() string { return "read" + r.Name }

// Reads reports whether an answer is for this Reader.
func (r Reader[T]) Reads(a Answer) bool { return a.Name == r.call() }

// Poll folds a message and returns what is to be asked by it.
func (r Reader[T]) Poll(c *Context, m Msg, read func(context.Context, *api.Client) (T, error)) (Reader[T], []Ask) {
	ask := func() (Reader[T], []Ask) {
		r.asked = true
		return r, []Ask{Call{Name: r.call(), Within: r.Within, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) { return read(ctx, c) }}}
	}
	switch m := m.(type) {
	case Opened: // an answer from before may have been given up
		return ask()
	case Tick:
		if !r.asked && c.Lost == "" {
			return ask()
		}
	case Answer:
		if !r.Reads(m) {
			break
		}
		r.asked, r.Err = false, m.Err
		if v, ok := m.Value.(T); ok && m.Err == nil {
			r.Value, r.Read, r.at = v, true, c.Now
		}
	}
	return r, nil
}

// State says why there is nothing newer to see; nil: there is.
func (r Reader[T]) State(w int) []string {
	switch {
	case r.Err != nil && r.Read:
		return draw.Paragraph(draw.Warn, "Stale since "+r.at.Format(time.TimeOnly)+": "+r.Err.Error(), w)
	case r.Err != nil:
		return draw.Paragraph(draw.Warn, "Cannot load: "+r.Err.Error(), w)
	case !r.Read:
		return []string{draw.Dim.In("loading ...")}
	}
	return nil
}
