package viewtest

import "bellwether/tui/view"

// Detail makes a screen of the detail of a list, for Lines, Golden and Check.
func Detail(list view.Screen) view.Screen { return detail{list} }

type detail struct{ view.Screen }

func (detail) Keys(*view.Context) []view.Key { return nil }

func (d detail) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return d, nil }

func (d detail) View(c *view.Context, w, h int) []string {
	_, lines := d.Screen.(view.Detailer).Detail(c, w, h)
	return lines
}
