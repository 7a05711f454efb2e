package ringtrust

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Screen lists the PNs with their certificates, or the tokens.
type Screen struct {
	tokens bool
	list   view.List
	view.Reader[api.RingTrust]
}

// New returns the list of PNs.
func New() Screen {
	return Screen{list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "PN"}, {Title: "STATE"}, {Title: "CERTIFICATE"}, {Title: "CA'S KEY"}, {Title: "TOKEN", Spare: 1}, {Title: "ADMITTED", Spare: 2},
	}}}
}

func newTokens() Screen {
	return Screen{tokens: true, list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "ID"}, {Title: "STATE"}, {Title: "MADE", Spare: 2}, {Title: "EXPIRES"}, {Title: "ADMITTED", Least: 14, Spare: 1},
	}}}
}

// Available reports whether the UI runs at a PN's own socket.
func Available(c *view.Context) bool {
	_, ok := c.Ring.(api.RingTrustSource)
	return ok
}

// Title is its name.
func (s Screen) Title() string {
	if s.tokens {
		return "tokens"
	}
	return "certificates"
}

// Command shows the same.
func (s Screen) Command() string {
	if s.tokens {
		return "bellwether pn token --list"
	}
	return "bellwether pn ca show"
}

// Typing reports whether the filter is being written.
func (s Screen) Typing() bool { return s.list.Typing() }

func (s Screen) items(c *view.Context) (all []view.Item) {
	when := func(t time.Time) draw.Cell {
		if t.IsZero() {
			return draw.Text("")
		}
		return draw.Text(t.In(c.Now.Location()).Format("2006-01-02 15:04"))
	}
	state := func(word string) draw.Cell {
		style, ok := map[string]draw.Style{
			api.MemberUp: draw.Good, api.MemberDown: draw.Bad, api.CertificateValid: draw.Good, api.CertificateMissing: draw.Warn,
		}[word]
		if !ok {
			style = draw.Dim
		}
		return draw.Cell{Text: word, Style: style}
	}
	if s.tokens {
		for _, t := range slices.Backward(s.Value.Tokens) {
			all = append(all, view.Item{ID: t.ID, Cells: []draw.Cell{draw.Text(t.ID), state(t.State), when(t.Created), when(t.Expires), draw.Text(s.Value.Names().In(strings.Join(t.Admitted, ", ")))}})
		}
		return all
	}
	for _, m := range s.Value.PNs {
		all = append(all, view.Item{ID: m.Address, Cells: []draw.Cell{
			draw.Text(cmp.Or(m.Name, m.Address)), state(m.State), state(m.Certificate), draw.Text(Holds(m)), draw.Text(m.Token), when(m.Admitted),
		}})
	}
	return all
}

func (s Screen) above(w, h int) []string {
	lines := s.State(w)
	if s.Read {
		lines = append(lines, draw.Paragraph(draw.Normal, "CA: "+CA(s.Value), w)...)
		for _, line := range Advice(s.Value) {
			lines = append(lines, draw.Paragraph(draw.Warn, line, w)...)
		}
	}
	return draw.Crop(lines, w, h/2)
}

// Keys open the dialogs of the changes.
func (s Screen) Keys(c *view.Context) []view.Key {
	items := s.items(c)
	chosen := s.list.Chosen(items)
	key := func(on, help string, hint bool, change api.RingTrustChange) view.Key {
		k := view.Key{On: []string{on}, Help: help, Hint: hint, Role: api.Administrator, Do: func() (view.Screen, []view.Ask) {
			typed := change
			typed.PN = s.Value.Names().Of(change.PN)
			return s, []view.Ask{dialog(c, typed)}
		}}
		if _, err := Effects(s.Value, change); !s.Read {
			k.Off = "the ring is not loaded yet"
		} else if chosen == "" && slices.Contains([]string{api.RevokeTokenOp, api.RemovePNOp, api.AddHolderOp}, change.Op) {
			k.Off = "nothing is selected"
		} else if err != nil {
			k.Off = err.Error()
		}
		return k
	}
	keys := []view.Key{key("a", "create a token", true, api.RingTrustChange{Op: api.CreateTokenOp})}
	if s.tokens {
		keys = append(keys, key("d", "revoke", true, api.RingTrustChange{Op: api.RevokeTokenOp, Token: chosen}))
	} else {
		holder := key("H", "add as a holder", false, api.RingTrustChange{Op: api.AddHolderOp, PN: chosen})
		if slices.Contains(holders(s.Value), chosen) {
			holder = key("H", "remove as a holder", false, api.RingTrustChange{Op: api.RemoveHolderOp, PN: chosen})
		}
		keys = append(keys,
			view.Key{On: []string{"T"}, Help: "tokens", Hint: true, Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{view.Open{Screen: newTokens()}} }},
			key("d", "remove the PN", true, api.RingTrustChange{Op: api.RemovePNOp, PN: chosen}), holder,
			key("R", "replace the CA", s.Value.CA == "" || s.Value.Exposed, api.RingTrustChange{Op: api.ReplaceCAOp}),
			key("I", "install a CA", slices.Contains(lacking(s.Value), s.Value.Self), api.RingTrustChange{Op: api.InstallCAOp}),
			key("F", "finish the replacement", s.Value.Replacing, api.RingTrustChange{Op: api.FinishCAOp}))
	}
	return append(keys, s.list.Keys(items, c.Height-len(s.above(c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the trust, and moves in the list.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	if source, ok := c.Ring.(api.RingTrustSource); ok {
		s.Reader, asks = s.Poll(c, m, func(ctx context.Context, _ *api.Client) (api.RingTrust, error) { return source.Trust(ctx) })
	}
	n := len(s.above(c.Width, c.Height))
	s.list = s.list.Update(s.items(c), n, c.Height-n, m)
	return s, asks
}

// View draws the list.
func (s Screen) View(c *view.Context, w, h int) []string {
	lines := s.above(w, h)
	if items := s.items(c); len(items) > 0 {
		lines = append(lines, s.list.View(items, w, h-len(lines))...)
	}
	return draw.Crop(lines, w, h)
}
