package view

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// Selection keeps what the node knows of a list's selected row, for a Detailer. It
// requests nothing while Context.Detail is false.
type Selection[T any] struct {
	// Every is the time between two requests for the same row.
	Every time.Duration
	// Load runs beside the UI. previous is the row's last value, or zero.
	Load func(ctx context.Context, c *api.Client, key string, previous T) (T, error)

	key     string
	value   T
	err     error
	loaded  time.Time // of value; zero: there is none
	replied time.Time // of the last answer, also of an error
	pending bool
}

const (
	selectionCall = "selection"
	// selectionDelay is longer than a keyboard's repeat interval: the rows that a held key
	// passes cost no request, since each Call ends the previous one.
	selectionDelay = 80 * time.Millisecond
)

// selected is the answer for one row.
type selected[T any] struct {
	key   string
	value T
}

// Update folds a message, which may be nil, given the key of the selected row ("": none).
func (s Selection[T]) Update(c *Context, m Msg, key string) (Selection[T], []Ask) {
	if !c.Detail {
		key = ""
	}
	if key != s.key {
		s = Selection[T]{Every: s.Every, Load: s.Load, key: key}
		return s.request(selectionDelay)
	}
	switch m := m.(type) {
	case Opened: // a pending request may have been abandoned
		return s.request(0)
	case Tick:
		if !s.pending && c.Lost == "" && c.Now.Sub(s.replied) >= s.Every {
			return s.request(0)
		}
	case Answer:
		got, ok := m.Value.(selected[T])
		if m.Name != selectionCall || ok && got.key != key {
			break
		}
		if s.pending, s.err, s.replied = false, m.Err, c.Now; m.Err == nil {
			s.value, s.loaded = got.value, c.Now
		}
	}
	return s, nil
}

func (s Selection[T]) request(delay time.Duration) (Selection[T], []Ask) {
	if s.pending = s.key != ""; !s.pending {
		return s, nil
	}
	return s, []Ask{Call{Name: selectionCall, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		select {
		case <-ctx.Done():
			return selected[T]{key: s.key}, ctx.Err()
		case <-time.After(delay):
		}
		value, err := s.Load(ctx, c, s.key, s.value)
		return selected[T]{s.key, value}, err
	}}}
}

// Value returns what is loaded of the row with a key, and never that of another row.
func (s Selection[T]) Value(key string) (value T, ok bool) {
	if key != s.key || s.loaded.IsZero() {
		return value, false
	}
	return s.value, true
}

// Status says that a row's value is loading, missing or stale; nil if it is current.
func (s Selection[T]) Status(c *Context, key string, w int) []string {
	_, loaded := s.Value(key)
	problem := ""
	switch {
	case c.Lost != "":
		problem = "no connection to the node"
	case key == s.key && s.err != nil:
		problem = reason(s.err)
	}
	switch {
	case problem != "" && loaded:
		return draw.Paragraph(draw.Warn, draw.Span(c.Now.Sub(s.loaded))+" old: "+problem, w)
	case problem != "":
		return draw.Paragraph(draw.Warn, "Not available: "+problem, w)
	case !loaded:
		return draw.Paragraph(draw.Dim, "loading ...", w)
	}
	return nil
}

// AfterKeys has f see the screen that each key results in, for example to update its Selection.
func AfterKeys[S Screen](keys []Key, f func(S) (Screen, []Ask)) []Key {
	for i, k := range keys {
		keys[i].Do = func() (Screen, []Ask) {
			next, asks := k.Do()
			if s, ok := next.(S); ok {
				var more []Ask
				next, more = f(s)
				asks = append(asks, more...)
			}
			return next, asks
		}
	}
	return keys
}
