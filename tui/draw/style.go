package draw

import (
	"strings"

	"charm.land/lipgloss/v2"
)

// Style is how text looks. State is never told by it alone: where a colour means
// something, a word or a mark says so, too.
type Style int

// The styles.
const (
	Normal Style = iota
	Dim          // less important, or old
	Strong       // heads and figures
	Good
	Warn
	Bad
	Chosen // the selected row
	KeyCap // a key in a hint
	Title  // of a screen or box

	series // the first of Series
)

// seriesColors are of the 256, and show on dark and light terminals. None is red.
var seriesColors = [...]lipgloss.ANSIColor{39, 170, 71, 214, 105, 37, 173, 143, 211, 30, 68, 136}

// Series is the colour of the nth of several things in one picture. The colours repeat.
func Series(n int) Style { return series + Style(n%len(seriesColors)) }

// Basic colours only: every terminal has them, and shows them in its own palette.
var styles = [...]lipgloss.Style{
	Normal: lipgloss.NewStyle(),
	Dim:    lipgloss.NewStyle().Faint(true),
	Strong: lipgloss.NewStyle().Bold(true),
	Good:   lipgloss.NewStyle().Foreground(lipgloss.Green),
	Warn:   lipgloss.NewStyle().Foreground(lipgloss.Yellow),
	Bad:    lipgloss.NewStyle().Foreground(lipgloss.Red).Bold(true),
	Chosen: lipgloss.NewStyle().Foreground(lipgloss.Cyan).Reverse(true),
	KeyCap: lipgloss.NewStyle().Foreground(lipgloss.Cyan).Bold(true),
	Title:  lipgloss.NewStyle().Foreground(lipgloss.Cyan).Bold(true),
}

// around is what each style puts before and after a line: screens have thousands
// of cells, and asking lipgloss for each takes most of the time of drawing.
var around = func() (all [len(styles) + len(seriesColors)][2]string) {
	for i, s := range styles {
		all[i][0], all[i][1], _ = strings.Cut(s.Render("x"), "x")
	}
	for i, c := range seriesColors {
		all[Series(i)][0], all[Series(i)][1], _ = strings.Cut(lipgloss.NewStyle().Foreground(c).Render("x"), "x")
	}
	return all
}()

// Badge renders text on a ground of the style's colour, with a space at each side.
func (s Style) Badge(text string) string { return s.In("\x1b[1;7m " + text + " ") }

// Load is the style of a part from 0 to 1 of something that can run out.
func Load(part float64) Style {
	switch {
	case part >= 0.9:
		return Bad
	case part >= 0.7:
		return Warn
	}
	return Good
}

// In renders text, which is no more than a line, in a style.
func (s Style) In(text string) string {
	if text == "" {
		return text
	}
	return around[s][0] + text + around[s][1]
}
