package cluster

import (
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// DNS is the screen of the records by which phones find the nodes.
type DNS struct{ scroll view.Scroll }

// Title implements view.Screen.
func (DNS) Title() string { return "DNS records" }

// Command implements view.Twin.
func (DNS) Command() string { return "bellwether cluster srv" }

// Keys implements view.Screen.
func (d DNS) Keys(c *view.Context) []view.Key {
	return d.scroll.Keys(len(zoneLines(c, c.Width)), c.Height, func(s view.Scroll) view.Screen { return DNS{s} })
}

// Update implements view.Screen.
func (d DNS) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if wheel, ok := m.(view.Wheel); ok {
		d.scroll = d.scroll.Move(wheel.Lines, len(zoneLines(c, c.Width)), c.Height)
	}
	return d, nil
}

// View implements view.Screen.
func (d DNS) View(c *view.Context, w, h int) []string { return d.scroll.View(zoneLines(c, w), w, h) }

func zoneLines(c *view.Context, w int) (lines []string) {
	records, err := c.Status.DNSRecords()
	if err != nil {
		return draw.Paragraph(draw.Warn, err.Error(), w)
	}
	for _, r := range records {
		lines = append(lines, draw.Paragraph(draw.Normal, r.String(), w)...)
	}
	return lines
}
