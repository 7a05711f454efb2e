package voicemail

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// menu is the screen of one attendant (view.Screen).
type menu struct {
	number    string
	attendant view.Reader[api.Attendant]
	scroll    view.Scroll
}

func (s menu) Title() string {
	return "attendant " + draw.Cut(draw.Clean(strings.TrimPrefix(s.number, "sip:")), 30)
}

func (s menu) Command() string { return "bellwether attendant show " + view.Argument(s.number) }

func (s menu) Keys(c *view.Context) []view.Key {
	return s.scroll.Keys(len(s.lines(c.Width)), c.Height, func(to view.Scroll) view.Screen { s.scroll = to; return s })
}

func (s menu) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	source, number := c.Voicemail, s.number
	s.attendant, asks = s.attendant.Poll(c, m, func(ctx context.Context, _ *api.Client) (api.Attendant, error) {
		if source == nil {
			return api.Attendant{}, errors.New(noSource)
		}
		return source.Attendant(ctx, number)
	})
	if wheel, ok := m.(view.Wheel); ok {
		s.scroll = s.scroll.Move(wheel.Lines, len(s.lines(c.Width)), c.Height)
	}
	return s, asks
}

func (s menu) lines(w int) []string {
	lines := s.attendant.State(w)
	for _, p := range s.attendant.Value.Prompts {
		lines = append(lines, draw.Dim.In(fmt.Sprintf("# %s: %.1fs", draw.Clean(p.Name), p.Seconds)))
	}
	for line := range strings.Lines(s.attendant.Value.Menu) {
		lines = append(lines, draw.Clean(strings.TrimRight(line, "\r\n")))
	}
	return lines
}

func (s menu) View(_ *view.Context, w, h int) []string { return s.scroll.View(s.lines(w), w, h) }
