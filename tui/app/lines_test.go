package app

import (
	"slices"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"
)

var sizes = []tea.WindowSizeMsg{{Width: 60, Height: 16}, {Width: 80, Height: 24}, {Width: 100, Height: 30}, {Width: 120, Height: 40}}

// TestWhatMattersIsSeenAtEachWidth on every page and on what opens there.
func TestWhatMattersIsSeenAtEachWidth(t *testing.T) {
	w := sit(t, "")
	w.m.c.Status.Name = "demo.bellwether.test"
	for _, size := range sizes {
		w.tell(size)
		for _, tab := range w.m.tabs {
			w.press("1", tab.key)
			w.answer()
			if line := strings.Split(w.text(), "\n")[1]; !strings.Contains(line, tab.label[1:]) && !strings.Contains(line, tab.short[1:]) {
				t.Errorf("%s has no name in %q", tab.name(), line)
			}
			w.shows("HEALTHY", "0 alarms", "942 users", "36 calls", "? help", "q quit")
		}
		for keys, title := range map[string]string{
			"`1` `enter`": "n1", "`2` `enter`": "p1", "`4` `enter`": "alice@example.org", "`5` `enter`": "call c0ffee@192.0.2.7", "`5` `e` `enter`": "call 5ad@192.0.2.7",
			"`6` `?`": "keys of subscribers", "`8` `:` `ban list` `enter`": "bans",
		} {
			w.follow(keys)
			w.shows(" > "+title, "esc back", "? help", "q quit")
		}
	}
}

// TestAMessageHidesNothing: it stands above the hints, whole, until the page changes.
func TestAMessageHidesNothing(t *testing.T) {
	w := sit(t, "")
	w.tell(sizes[0])
	bottom := func() string { return strings.Join(strings.Fields(w.text()), " ") }
	w.press("1", "B")
	const says = "give back: n1 is not failed over"
	for range 20 { // it is an error, and takes its time to be read
		w.shows(says, "? help", "q quit")
		w.wait()
	}
	w.press("2")
	w.hides(says)
	w.m.say(strings.Repeat("what went wrong ", 6)+"ends here", true)
	if got := bottom(); !strings.Contains(got, "went wrong ends here") {
		t.Errorf("the end of a long message is not shown:\n%s", w.text())
	}
	if lines := strings.Split(w.text(), "\n"); len(lines) != 16 || !slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, "▶") }) {
		t.Errorf("the window has %d lines, or the chosen row is hidden:\n%s", len(lines), w.text())
	}
	w.press("m")
	w.shows("mouse off")
	for range 9 {
		w.wait()
	}
	w.hides("mouse off")
}

// TestTheHelpExplainsKeysAndColumns, and is closed by the key that opened it.
func TestTheHelpExplainsKeysAndColumns(t *testing.T) {
	w := sit(t, "")
	for _, size := range sizes {
		w.tell(size)
		w.press("2", "?")
		w.shows("fail over", "not now: p1 is already active", "in a shell: bellwether worker list")
		if size.Width >= splitWidth {
			w.shows("─ Legend ─", "STANDBY")
		}
		w.press("/")
		w.press(strings.Split("last minute", "")...)
		w.shows("LAST MINUTE", "5 s per bar", "from 64")
		w.press("enter", "esc", "?")
		w.hides("keys of workers")
	}
}

// TestAClickOpensThePageThatIsUnderIt also where the names have no room.
func TestAClickOpensThePageThatIsUnderIt(t *testing.T) {
	w := sit(t, "")
	for _, size := range sizes {
		w.tell(size)
		for _, i := range w.m.listed() {
			tab, line := w.m.tabs[i], strings.Split(w.text(), "\n")[1]
			before, _, _ := strings.Cut(" "+line, " "+tab.key)
			w.tell(tea.MouseClickMsg{X: len([]rune(before)), Y: 1, Button: tea.MouseLeft})
			if got := w.m.top().screen.Title(); got != tab.name() {
				t.Errorf("%d columns: a click on %s opens %s", size.Width, tab.key, got)
			}
		}
	}
}
