package policy

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Bans is the page of the addresses that are refused, and of those that never are.
type Bans struct {
	list view.List
	view.Reader[api.BanList]
}

// NewBans returns it.
func NewBans() Bans {
	return Bans{list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "ADDRESS"}, {Title: "STATE"}, {Title: "BY", Spare: 2}, {Title: "AGE", Spare: 3}, {Title: "EXPIRES", Spare: 1}, {Title: "REFUSED", Right: true, Spare: 4}, {Title: "REASON", Least: 12, Spare: 5},
	}}}
}

// Title is its name.
func (Bans) Title() string { return "bans" }

// Command shows the same.
func (Bans) Command() string { return "bellwether ban list" }

// Typing reports whether the filter is being written.
func (s Bans) Typing() bool { return s.list.Typing() }

// short is a prefix as people write it.
func short(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

func banID(b api.Ban) string { return b.Prefix.String() + "@" + b.Node }

func (s Bans) items(c *view.Context) []view.Item {
	out := make([]view.Item, 0, len(s.Value.Bans))
	for _, b := range s.Value.Bans {
		rest := float64(1 << 40)
		if !b.Until.IsZero() {
			rest = b.Until.Sub(c.Now).Seconds()
		}
		state, by, expires := describe(c, b)
		out = append(out, view.Item{ID: banID(b), Cells: []draw.Cell{
			draw.Text(short(b.Prefix)), state, draw.Text(by), draw.Text(draw.Span(c.Now.Sub(b.Since))), draw.Text(expires), draw.Text(fmt.Sprint(b.Hits)), draw.Text(b.Reason),
		}, Order: []float64{3: -float64(b.Since.Unix()), 4: rest, 5: float64(b.Hits), 6: 0}})
	}
	return out
}

func describe(c *view.Context, b api.Ban) (state draw.Cell, by, expires string) {
	state, by, expires = draw.Cell{Text: "✗ banned", Style: draw.Bad}, "operator", "never"
	if b.Allow {
		state = draw.Cell{Text: "● allowed", Style: draw.Good}
	}
	if b.Web {
		by = "operator (web)"
	}
	if b.Automatic {
		by = b.Node + " (automatic)"
	}
	if !b.Until.IsZero() {
		expires = "in " + draw.Span(b.Until.Sub(c.Now))
	}
	return state, by, expires
}

// chosen is the ban of the marked row.
func (s Bans) chosen(items []view.Item) (api.Ban, bool) {
	id := s.list.Chosen(items)
	for _, b := range s.Value.Bans {
		if banID(b) == id {
			return b, true
		}
	}
	return api.Ban{}, false
}

// Detail describes the selected ban.
func (s Bans) Detail(c *view.Context, w, h int) (string, []string) {
	b, ok := s.chosen(s.items(c))
	if !ok {
		return "", nil
	}
	state, by, expires := describe(c, b)
	return short(b.Prefix), draw.Crop(view.PropertyColumns(w,
		[]view.Property{{Label: "State", Value: state}, view.Prop("Reason", b.Reason), view.Prop("By", by), view.Prop("Applies on", cmp.Or(b.Node, "all nodes"))},
		[]view.Property{view.Prop("Since", b.Since.In(c.Now.Location()).Format(time.DateTime)), view.Prop("Expires", expires), view.Prop("Refused", fmt.Sprint(b.Hits))}), w, h)
}

func (s Bans) above(w, h int) []string {
	lines := s.State(w)
	if len(s.Value.Silent) > 0 {
		lines = append(lines, draw.Paragraph(draw.Warn, "Automatic bans are missing from nodes that did not answer: "+strings.Join(s.Value.Silent, ", "), w)...)
	}
	if s.Read && len(s.Value.Bans) == 0 {
		lines = append(lines, draw.Dim.In("No address is banned."))
	}
	return draw.Crop(lines, w, h/2)
}

// Keys ban, allow and end that.
func (s Bans) Keys(c *view.Context) []view.Key {
	items := s.items(c)
	add := func(on, help string, allow bool) view.Key {
		return view.Key{On: []string{on}, Help: help, Hint: true, Role: api.Operator, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: newBan(help, allow), Modal: true}}
		}}
	}
	remove := view.Key{On: []string{"d"}, Help: "remove", Hint: true, Role: api.Operator, Off: "no address is selected"}
	if b, ok := s.chosen(items); ok {
		remove.Off = ""
		remove.Do = func() (view.Screen, []view.Ask) { return s, []view.Ask{view.Open{Screen: unban(b), Modal: true}} }
	}
	return append([]view.Key{add("b", "ban an address", false), add("a", "allow an address", true), remove},
		s.list.Keys(items, c.Height-len(s.above(c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Names of the fields.
const (
	address = "address"
	lasts   = "lasts"
	reason  = "reason"
)

// newBan is the form in which an address is banned or allowed.
func newBan(title string, allow bool) form.Form {
	verb, done, does := "ban", "banned", "All nodes drop everything from %s, including from registered phones."
	if allow {
		verb, done, does = "allow", "allowed", "No node rate-limits or bans %s."
	}
	return form.New(form.Spec{
		Title: title, Verb: verb, Changes: api.Operator,
		Fields: []form.Field{
			{Name: address, Label: "Address", Hint: "192.0.2.7, or a network such as 2001:db8::/32"},
			{Name: lasts, Label: "Duration", Hint: "such as 90m or 24h; empty: until removed"},
			{Name: reason, Label: "Reason", Hint: "such as: password guessing"},
		},
		Check: func(v form.Values) map[string]string { _, faults := readBan(v); return faults },
		Does: func(v form.Values) []draw.Cell {
			b, faults := readBan(v)
			switch {
			case len(faults) > 0:
				return nil
			case b.Seconds > 0:
				return []draw.Cell{draw.Text(fmt.Sprintf(does, short(b.Prefix)) + " The rule expires in " + draw.Span(time.Duration(b.Seconds)*time.Second) + ".")}
			}
			return []draw.Cell{draw.Text(fmt.Sprintf(does, short(b.Prefix)) + " The rule stays until removed.")}
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			b, _ := readBan(v)
			b.Allow = allow
			_, err := c.AddBan(ctx, b)
			return short(b.Prefix) + " is " + done + " on all nodes", err
		},
	})
}

// readBan makes a ban of what is written, or says what is wrong with it by field.
func readBan(v form.Values) (b api.NewBan, faults map[string]string) {
	faults = map[string]string{}
	var err error
	if b.Prefix, err = api.ParsePrefix(strings.TrimSpace(v[address])); err != nil {
		faults[address] = err.Error()
	}
	if text := strings.TrimSpace(v[lasts]); text != "" {
		d, err := time.ParseDuration(text)
		if b.Seconds = int64(d / time.Second); err != nil || b.Seconds < 1 || b.Seconds > api.MaxBanSeconds {
			faults[lasts] = "enter a duration, such as 30s, 90m or 24h"
		}
	}
	b.Reason = strings.TrimSpace(v[reason])
	if err := b.Check(); err != nil && len(faults) == 0 {
		faults[reason] = err.Error()
	}
	return b, faults
}

// unban is the question whether a ban is to end.
func unban(b api.Ban) form.Form {
	return form.New(form.Spec{
		Title: "remove " + short(b.Prefix), Verb: "remove", Changes: api.Operator,
		Note: "Removes the rule for exactly " + short(b.Prefix) + " on all nodes, and the automatic bans within it.",
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			_, err := c.RemoveBan(ctx, b.Prefix)
			return short(b.Prefix) + " is removed from the ban list", err
		},
	})
}

// Update reads the bans, and moves in the list.
func (s Bans) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.Reader, asks = s.Poll(c, m, func(ctx context.Context, c *api.Client) (api.BanList, error) { return c.Bans(ctx) })
	n := len(s.above(c.Width, c.Height))
	s.list = s.list.Update(s.items(c), n, c.Height-n, m)
	return s, asks
}

// View draws the list.
func (s Bans) View(c *view.Context, w, h int) []string {
	lines := s.above(w, h)
	if len(s.Value.Bans) > 0 {
		lines = append(lines, s.list.View(s.items(c), w, h-len(lines))...)
	}
	return draw.Crop(lines, w, h)
}
