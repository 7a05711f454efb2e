// Package rehearsal is the dialog of a drill: what it does is said before, the
// choice begins at Cancel, each step is shown, and at the end the outages and
// losses as phones measured them.
//
// The drill itself is the hook of view.Context; without one nobody opens the
// dialog. Closing the dialog ends the drill, which takes back what it did.
package rehearsal

import (
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Needs is the role for a drill: it stores subscribers of its own for a while.
const Needs = api.Administrator

const (
	within   = 2 * time.Hour // a drill of the largest cluster
	maxLines = 1000          // that are kept of what it says
)

type phase int

const (
	asking phase = iota
	running
	over
)

// Dialog is the screen (view.Screen).
type Dialog struct {
	phase  phase
	at     int // the chosen button
	since  time.Time
	took   time.Duration
	said   []string
	result string
	err    error
	up     int // lines that the operator went up from the end
}

// New returns the dialog before a drill.
func New() Dialog { return Dialog{} }

// Title is its name.
func (Dialog) Title() string { return "drill" }

// Command does the same.
func (Dialog) Command() string { return "bellwether drill" }

// Keys are those of the buttons, and scroll what was said.
func (d Dialog) Keys(c *view.Context) []view.Key {
	if d.phase == asking {
		b := d.buttons(c)
		yes := b.Keys[1]
		yes.On, yes.Hint = []string{"y"}, true
		return append(b.Press(d.choose), yes)
	}
	scroll := func(by int, help string, on ...string) view.Key {
		return view.Key{On: on, Help: help, Do: func() (view.Screen, []view.Ask) { return d.scrolled(c, by), nil }}
	}
	keys := []view.Key{scroll(1, "up", "up", "k"), scroll(-1, "down", "down", "j"), scroll(c.Height/2, "page up", "pgup"), scroll(-c.Height/2, "page down", "pgdown", "space")}
	if d.phase == over {
		return append(d.buttons(c).Press(d.choose), keys...)
	}
	return append(keys, view.Key{On: []string{"esc"}, Help: "stop", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return d, []view.Ask{view.Close{}, view.Say{Text: "the drill is stopping: its groups are given back, and its subscribers removed"}}
	}})
}

func (d Dialog) choose(at int) view.Screen { d.at = at; return d }

// buttons are those of a dialog in which no drill is under way.
func (d Dialog) buttons(c *view.Context) view.Buttons {
	closes := view.Key{Help: "close", Do: func() (view.Screen, []view.Ask) { return d, []view.Ask{view.Close{}} }}
	if d.phase == over {
		return view.Buttons{Keys: []view.Key{closes}}
	}
	closes.Help = "cancel"
	return view.Buttons{At: d.at, Keys: []view.Key{closes, {Help: "begin", Role: Needs, Do: func() (view.Screen, []view.Ask) {
		drill := c.Drill
		d.phase, d.since = running, c.Now
		// Not as one that Changes something, which would go on without the dialog.
		return d, []view.Ask{view.Call{Name: "drill", Within: within, Do: func(ctx context.Context, _ *api.Client, tell func(any)) (any, error) {
			return drill(ctx, func(line string) { tell(line) })
		}}}
	}}}}
}

func (d Dialog) scrolled(c *view.Context, by int) Dialog {
	d.up = max(0, min(d.up+by, len(d.lines(c, c.Width))-1))
	return d
}

// Update takes what the drill says.
func (d Dialog) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Wheel:
		return d.scrolled(c, -m.Lines), nil
	case view.Click:
		if d.phase != running {
			return d.buttons(c).Click(d.View(c, c.Width, c.Height), m, d.choose)
		}
	case view.Answer:
		text, _ := m.Value.(string)
		if m.More {
			d.said = append(d.said[max(0, len(d.said)+1-maxLines):len(d.said):len(d.said)], text)
			break
		}
		d.phase, d.result, d.err, d.took, d.up = over, text, m.Err, c.Now.Sub(d.since), 0
	}
	return d, nil
}

// before says what a drill does.
func before(c *view.Context) []draw.Cell {
	lines := []draw.Cell{
		draw.Text("A drill rehearses the failover of each worker of the running cluster: its group is switched to its standby and given back. Synthetic phones register, ring and talk meanwhile, and measure the outage and the losses."),
		{},
		{Text: "Your users notice as much as at a planned failover, twice for each worker. Nothing is killed.", Style: draw.Warn},
		{},
	}
	var out []string
	serves := map[string]int{} // groups by worker
	for _, w := range c.Status.Workers {
		serves[w.Serving]++
	}
	for _, w := range c.Status.Workers {
		if w.Serving != w.ID || serves[w.ID] > 1 || w.Standby == "" || !w.Synced {
			out = append(out, w.ID)
		}
	}
	ready := len(c.Status.Workers) - len(out)
	lines = append(lines, draw.Text(fmt.Sprintf("Ready: %d of %d workers.", ready, len(c.Status.Workers))))
	if len(out) > 0 {
		lines = append(lines, draw.Cell{Text: "Skipped (failed over, serving another group, or without a standby in sync): " + strings.Join(out, ", "), Style: draw.Warn})
	}
	return lines
}

func (d Dialog) lines(c *view.Context, w int) []string {
	var lines []string
	add := func(s draw.Style, text string) {
		for _, l := range draw.Wrap(draw.Clean(text), w) {
			lines = append(lines, s.In(l))
		}
	}
	if d.phase == asking {
		for _, l := range before(c) {
			add(l.Style, l.Text)
		}
		return lines
	}
	for _, l := range d.said {
		add(draw.Normal, l)
	}
	if d.phase == over {
		add(draw.Normal, "")
		style := draw.Good
		if d.err != nil {
			style = draw.Bad
		}
		for l := range strings.Lines(d.result) {
			add(style, strings.TrimRight(l, "\n"))
		}
		if d.err != nil {
			add(style, d.err.Error())
		}
		add(draw.Dim, "It took "+draw.Span(d.took)+".")
	}
	return lines
}

// View draws what it would do, does or did.
func (d Dialog) View(c *view.Context, w, h int) []string {
	foot := []string{"", d.buttons(c).Line()}
	if d.phase == running {
		foot[1] = draw.Strong.In("Running for "+draw.Span(c.Now.Sub(d.since))) + "  " + draw.KeyCap.In("esc") + " stops it"
	}
	lines, room := d.lines(c, w), max(0, h-len(foot))
	if over := len(lines) - room; over > 0 && d.phase != asking { // the newest stands at the end
		top := max(0, over-d.up)
		lines = lines[top : top+room]
	}
	return draw.Crop(append(lines[:min(len(lines), room)], foot...), w, h)
}
