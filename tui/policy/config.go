package policy

import (
	"context"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// exportWithin is how long a node may take to export a large configuration.
const exportWithin = 10 * time.Minute

// Config shows the text of bellwether config export. An export can be large, so it is read
// when the screen opens and at a key, and not each second.
type Config struct {
	export view.Reader[view.Text]
	text   view.Text
}

// NewConfig returns it.
func NewConfig() Config { return Config{export: view.Reader[view.Text]{Within: exportWithin}} }

// Title implements view.Screen.
func (Config) Title() string { return "configuration" }

// Command implements view.Twin.
func (Config) Command() string { return "bellwether config export" }

// Typing implements view.Typer.
func (s Config) Typing() bool { return s.text.Typing() }

// room is how many of h lines the text has.
func (s Config) room(w, h int) int { return max(0, h-len(s.export.State(w))) }

// Keys implements view.Screen.
func (s Config) Keys(c *view.Context) []view.Key {
	again := view.Key{On: []string{"r"}, Help: "read again", Hint: true, Do: func() (view.Screen, []view.Ask) { return s.Update(c, view.Opened{}) }}
	if !s.export.Read {
		return []view.Key{again}
	}
	return append(s.text.Keys(c.Width, s.room(c.Width, c.Height), func(t view.Text) view.Screen { return Config{s.export, t} }), again)
}

// Update implements view.Screen.
func (s Config) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	switch m := m.(type) {
	case view.Opened:
		if !m.Again || !s.export.Read {
			s.export, asks = s.export.Poll(c, m, exported(c.Width))
		}
	case view.Answer:
		s.export, _ = s.export.Poll(c, m, nil)
		if s.export.Read {
			s.text = s.export.Value.After(s.text)
		}
	default:
		if s.export.Read {
			s.text = s.text.Update(c.Width, s.room(c.Width, c.Height), m)
		}
	}
	return s, asks
}

// exported reads the configuration as a text of a width.
func exported(w int) func(context.Context, *api.Client) (view.Text, error) {
	return func(ctx context.Context, c *api.Client) (view.Text, error) {
		config, err := c.Config(ctx, false)
		if err != nil {
			return view.Text{}, err
		}
		var text strings.Builder
		err = configtext.Write(&text, config)
		return view.NewText(text.String(), w), err
	}
}

// View implements view.Screen.
func (s Config) View(_ *view.Context, w, h int) []string {
	lines := s.export.State(w)
	if s.export.Read {
		lines = append(lines, s.text.View(w, s.room(w, h))...)
	}
	return draw.Crop(lines, w, h)
}
