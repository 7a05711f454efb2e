package app

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/tui/draw"
)

// section is a group of pages in the tab row.
type section int

const (
	clusterSection section = iota
	telephonySection
	systemSection
)

var sectionNames = [...]string{"Cluster", "Telephony", "System"}

func (t tab) section() section {
	switch t.label {
	case "Overview", "Workers", "Nodes", "Ring":
		return clusterSection
	case "Alarms", "Events", "Settings", "Router", "Certificates":
		return systemSection
	}
	return telephonySection
}

// bySection sorts indexes of tabs by their sections.
func (m Model) bySection(tabs []int) []int {
	slices.SortStableFunc(tabs, func(a, b int) int { return cmp.Compare(m.tabs[a].section(), m.tabs[b].section()) })
	return tabs
}

// place is a part of the tab row: a page that a click opens, a separator or a title.
type place struct {
	text string
	tab  int // -1: none
}

// The forms of a tab, from the widest to the narrowest.
const (
	padded  = iota // " 1 Overview "
	spaced         // "1 Overview "
	tight          // likewise, with only a space as the separator
	short          // "1 Home "
	keyOnly        // "1 ", but for the current tab
	hidden         // but for the current tab
)

// rowLayout is a form of the tabs, with the sections that show only their name. The section of the
// current tab is never folded.
type rowLayout struct {
	form   int
	folded []section
}

// rowLayouts are tried in this order.
var rowLayouts = []rowLayout{
	{padded, nil},
	{spaced, nil},
	{spaced, []section{systemSection}},
	{tight, []section{systemSection}},
	{spaced, []section{systemSection, clusterSection}},
	{spaced, []section{systemSection, clusterSection, telephonySection}},
	{short, []section{systemSection, clusterSection, telephonySection}},
	{keyOnly, nil},
	{hidden, nil},
}

// places is the first layout of the tab row that fits. It ends with the titles of the open
// screens where no frame shows them.
func (m Model) places() (places []place) {
	titles, listed := m.titles()[1:], m.listed()
	if m.geometry(m.layers[m.lowest()]).framed {
		titles = nil
	}
	for _, layout := range rowLayouts {
		places = m.layOut(listed, layout)
		if n := len(titles); n > 1 && layout.form >= keyOnly {
			titles = []string{"…", titles[n-1]}
		}
		for _, t := range titles {
			places = append(places, place{draw.Title.In(" > " + t), -1})
		}
		if draw.Width(tabLine(places)) <= m.w {
			break
		}
	}
	return places
}

// layOut draws the listed tabs. A folded section has the key of its first page.
func (m Model) layOut(listed []int, layout rowLayout) (places []place) {
	separator := "│ "
	switch layout.form {
	case padded:
		separator = "│"
	case tight:
		separator = " "
	}
	for s := range section(len(sectionNames)) {
		tabs := slices.DeleteFunc(slices.Clone(listed), func(i int) bool { return m.tabs[i].section() != s })
		if len(tabs) > 0 && len(places) > 0 && layout.form != hidden {
			places = append(places, place{draw.Dim.In(separator), -1})
		}
		if len(tabs) > 1 && slices.Contains(layout.folded, s) && !slices.Contains(tabs, m.tab) {
			places = append(places, place{draw.KeyCap.In(m.tabs[tabs[0]].key) + " " + sectionNames[s] + "… ", tabs[0]})
			continue
		}
		for _, i := range tabs {
			places = append(places, place{m.tabs[i].draw(layout.form, i == m.tab), i})
		}
	}
	return places
}

func (t tab) draw(form int, current bool) string {
	label := t.label
	if form >= short {
		label = t.short
	}
	switch {
	case current && form == padded:
		return draw.Chosen.In(" " + t.key + " " + label + " ")
	case current:
		return draw.Chosen.In(t.key+" "+label) + " "
	case form == hidden:
		return ""
	case form == keyOnly:
		return draw.KeyCap.In(t.key) + " "
	case form == padded:
		return " " + draw.KeyCap.In(t.key) + " " + label + " "
	}
	return draw.KeyCap.In(t.key) + " " + label + " "
}

func tabLine(places []place) string {
	var line strings.Builder
	for _, p := range places {
		line.WriteString(p.text)
	}
	return strings.TrimSuffix(line.String(), " ")
}
