// Package hss is the screen of the Diameter peers, with a probe of the outside HSS and the
// replacement of a SIM.
//
// It never receives a secret. While the node fails, the last list
// stays, with the error.
package hss

import (
	"context"
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Peers lists the peers (view.Screen).
type Peers struct {
	reader view.Reader[api.HSSPeers]
	list   view.List
}

// New returns the screen.
func New() Peers {
	return Peers{list: view.List{Sort: -1, Fixed: true, Columns: []draw.Column{
		{Title: "PEER", Least: 14, Max: 48}, {Title: "ROLE"}, {Title: "STATE"}, {Title: "NODE"},
		{Title: "SENT", Right: true, Spare: 1}, {Title: "RECEIVED", Right: true, Spare: 1},
	}}}
}

// Key opens the screen from another one.
func Key(from view.Screen) view.Key {
	return view.Key{On: []string{"H"}, Help: "Diameter peers", Do: func() (view.Screen, []view.Ask) {
		return from, []view.Ask{view.Open{Screen: New()}}
	}}
}

// Title names the screen.
func (Peers) Title() string { return "Diameter peers" }

// Command shows the same.
func (Peers) Command() string { return "bellwether hss peers" }

func (s Peers) items() (items []view.Item) {
	for _, p := range s.reader.Value.Peers {
		items = append(items, view.Item{ID: label(p), Cells: []draw.Cell{
			draw.Text(p.Host), draw.Text(p.Role), {Text: p.State, Style: styleOf(p.State == string(api.StateUp))}, draw.Text(p.Node),
			draw.Text(fmt.Sprint(p.Sent)), draw.Text(fmt.Sprint(p.Received)),
		}})
	}
	return items
}

// label names a row. A PCRF has one for each node.
func label(p api.HSSPeer) string {
	if p.Role == "pcrf" {
		return p.Host + " at " + p.Node
	}
	return p.Host
}

func styleOf(ok bool) draw.Style {
	if ok {
		return draw.Good
	}
	return draw.Bad
}

func (s Peers) head(w, h int) []string {
	lines, all := s.reader.State(w), s.reader.Value
	if s.reader.Read && len(all.Peers) == 0 {
		lines = append(lines, draw.Paragraph(draw.Dim, "No running node has Diameter peers. List them at diameter.peers in the configuration.", w)...)
	}
	for _, p := range all.Peers {
		if p.Error != "" {
			lines = append(lines, draw.Paragraph(draw.Warn, label(p)+": "+p.Error, w)...)
		}
	}
	if all.Refused > 0 {
		lines = append(lines, draw.Paragraph(draw.Warn, fmt.Sprintf("Refused connections: %d; the nodes' logs have the causes.", all.Refused), w)...)
	}
	return draw.Crop(lines, w, h/2)
}

// Keys open the forms, and move in the list.
func (s Peers) Keys(c *view.Context) []view.Key {
	probe := view.Key{On: []string{"p"}, Help: "probe", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: form.New(probeForm()), Modal: true}}
	}}
	replace := view.Key{On: []string{"s"}, Help: "replace a SIM", Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: form.New(replaceForm()), Modal: true}}
	}}
	return append([]view.Key{probe, replace}, s.list.Keys(s.items(), c.Height-len(s.head(c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the peers.
func (s Peers) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.reader, asks = s.reader.Poll(c, m, func(ctx context.Context, c *api.Client) (api.HSSPeers, error) { return c.HSSPeers(ctx) })
	above := len(s.head(c.Width, c.Height))
	s.list = s.list.Update(s.items(), above, c.Height-above, m)
	return s, asks
}

// View draws the errors above the list.
func (s Peers) View(_ *view.Context, w, h int) []string {
	lines := s.head(w, h)
	if items := s.items(); len(items) > 0 {
		lines = append(lines, s.list.View(items, w, h-len(lines))...)
	}
	return draw.Crop(lines, w, h)
}

// Detail describes the selected peer.
func (s Peers) Detail(_ *view.Context, w, h int) (string, []string) {
	host := s.list.Chosen(s.items())
	for _, p := range s.reader.Value.Peers {
		if label(p) == host {
			own := s.reader.Value.Host
			if p.Role == "pcrf" {
				own = p.Node + "." + own
			}
			return draw.Clean(host), draw.Crop(view.Properties(w,
				view.Prop("State", p.State+" since "+p.Since.Local().Format(time.DateTime)), view.Prop("Address", p.Address),
				view.Prop("Unanswered", fmt.Sprint(p.Unanswered)), view.Prop("Invalid", fmt.Sprint(p.Invalid)),
				view.Prop("Our host", own)), w, h)
		}
	}
	return "", nil
}
