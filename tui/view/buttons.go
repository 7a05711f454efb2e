package view

import (
	"slices"
	"strings"

	"bellwether/tui/draw"
)

// Buttons are those at the end of a dialog, in one line. The first one changes
// nothing, and is chosen at first. Enter presses the chosen one, a click any of them.
type Buttons struct {
	Keys []Key // what each does; its Help is its name
	At   int   // the chosen one; -1: none
}

// Line draws them.
func (b Buttons) Line() string {
	all := make([]string, len(b.Keys))
	for i, k := range b.Keys {
		if all[i] = " " + name(k); i == b.At {
			all[i] = draw.Chosen.In("▶" + name(k))
		}
	}
	return strings.Join(all, "  ")
}

func name(k Key) string {
	first := min(1, len(k.Help))
	return "[ " + strings.ToUpper(k.Help[:first]) + k.Help[first:] + " ]"
}

// Hit is the button at a column of the line; -1: there is none.
func (b Buttons) Hit(x int) int {
	for i, k := range b.Keys {
		w := 1 + draw.Width(name(k))
		if x >= 0 && x < w {
			return i
		}
		x -= w + 2
	}
	return -1
}

// Press are the keys of the dialog. choose stores a place in a copy of the screen.
func (b Buttons) Press(choose func(at int) Screen) []Key {
	enter, esc := b.Keys[b.At], b.Keys[0]
	enter.On, enter.Hint = []string{"enter"}, true
	if b.At == 0 {
		enter.On = []string{"enter", "esc"}
	}
	keys := []Key{enter}
	if len(b.Keys) > 1 {
		keys = append(keys, Key{On: []string{"right", "left", "tab", "shift+tab", "h", "l"}, Show: "left right", Help: "switch button", Hint: true, Do: func() (Screen, []Ask) {
			return choose((b.At + 1) % len(b.Keys)), nil
		}})
	}
	if b.At > 0 {
		esc.On, esc.Hint = []string{"esc"}, true
		keys = append(keys, esc)
	}
	return keys
}

// Click presses the button under the mouse, if there is one, in a dialog that draws
// these lines.
func (b Buttons) Click(lines []string, at Click, choose func(at int) Screen) (Screen, []Ask) {
	if i := b.Hit(at.X); i >= 0 && slices.Index(lines, b.Line()) == at.Y {
		return choose(i), []Ask{Enter{}}
	}
	return choose(b.At), nil
}
