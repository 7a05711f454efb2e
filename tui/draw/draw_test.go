package draw

import (
	"math"
	"strings"
	"testing"
	"unicode"

	"github.com/charmbracelet/x/ansi"
)

var nasty = []string{
	"", "alice", "\x1b[31mred\x1b[0m", "a\tb\r\nc", "\x1b]8;;http://x\x07click\x1b]8;;\x07", "\u202edrowssap", "日本語の名前", "العربية", "e\u0301\u0301\u0301\u0301\u0301",
	"\x9b31m", "\xff\xfe", "👩‍👩‍👧‍👦 family", "ก" + strings.Repeat("\u0e33", 60), strings.Repeat("हिन्दी ", 9), "❤\ufe0f🇩🇪👍🏽", strings.Repeat("x", 300), "\x00",
}

func TestCleanTextControlsNothing(t *testing.T) {
	for _, s := range nasty {
		got := Clean(s)
		for _, r := range got {
			if controls(r) {
				t.Errorf("Clean(%q) = %q, which holds %U", s, got, r)
			}
		}
		if again := Clean(got); again != got {
			t.Errorf("Clean(%q) = %q, and then %q", s, got, again)
		}
	}
	if got, want := Clean("\u202eevil\x1b[0m"), `\u202eevil\x1b[0m`; got != want {
		t.Errorf("got %q, want %q: what was there is to be seen", got, want)
	}
}

// TestTerminalsAgreeOnTheWidthOfText: some count each character, as tmux and xterm do,
// others what they are joined to.
//
//test:long
func TestTerminalsAgreeOnTheWidthOfText(t *testing.T) {
	for r := range rune(0x20000) {
		if unicode.Is(unicode.Han, r) { // they are all the same in this
			continue
		}
		s := strings.ReplaceAll("a*b**क*क👩*👩", "*", string(r))
		got := Clean(s)
		if one, other := ansi.StringWidth(got), ansi.StringWidthWc(got); one != other {
			t.Errorf("%q is shown as %q, which is %d columns wide for some and %d for others", s, got, one, other)
		}
		if again := Clean(got); again != got {
			t.Errorf("%q is shown as %q, and that as %q", s, got, again)
		}
	}
}

func TestTextStaysReadable(t *testing.T) {
	for s, want := range map[string]string{
		"Zoe\u0308 日本語 한글 العربية":         "Zoe\u0308 日本語 한글 العربية",
		"ท\u0e33งาน":                       "ท\u0e4d\u0e32งาน", // looks the same
		"ก" + strings.Repeat("\u0e33", 60): "ก" + strings.Repeat("\u0e4d\u0e32", 60),
		"I ❤\ufe0f SIP 👍🏽":                 `I ❤\ufe0f SIP 👍\U0001f3fd`,
		"e\u0301\u0301\u0301":              `e\u0301\u0301\u0301`,
		"हि":                               `ह\u093f`,
	} {
		if got := Clean(s); got != want {
			t.Errorf("%q is shown as %q, want %q", s, got, want)
		}
	}
}

func TestLinesAreAsWideAsAskedFor(t *testing.T) {
	table := Table{Columns: []Column{{Title: "NAME"}, {Title: "N", Right: true}, {Title: "SPARE", Spare: 1}, {Title: "SHORT", Max: 5}}, Sorted: 1}
	for _, s := range nasty {
		table.Rows = append(table.Rows, Row{ID: s, Cells: []Cell{{Text: s, Style: Bad}, Text("12"), Text(s), Text(s)}})
	}
	table.Chosen = "alice"
	for w := 0; w < 130; w++ {
		for _, s := range nasty {
			s = Clean(s)
			if got := Width(Fit(s, w)); got != w {
				t.Errorf("Fit(%q, %d) is %d wide", s, w, got)
			}
			if got := Width(Right(s, w)); got != w {
				t.Errorf("Right(%q, %d) is %d wide", s, w, got)
			}
			if got := Width(ASCII(Fit(s, w))); got != w {
				t.Errorf("ASCII of %q is %d wide, want %d", Fit(s, w), got, w)
			}
		}
		for _, l := range table.Lines(w) {
			if Width(l) != w {
				t.Errorf("a table of %d columns has a line of %d: %q", w, Width(l), l)
			}
		}
		for _, l := range Box("a title that is long", []string{"日本語", strings.Repeat("y", 200)}, w) {
			if Width(l) != w {
				t.Errorf("a box of %d columns has a line of %d: %q", w, Width(l), l)
			}
		}
	}
}

func TestColumnsGiveWayInTheirOrder(t *testing.T) {
	table := Table{Sorted: -1, Columns: []Column{{Title: "WORKER"}, {Title: "KIND", Spare: 1}, {Title: "NODE", Spare: 2}}}
	table.Rows = []Row{{ID: "p1", Cells: []Cell{Text("p1"), Text("p-cscf"), Text("n1")}}}
	for _, tt := range []struct {
		w    int
		want string
	}{{40, "WORKER KIND NODE"}, {20, "WORKER KIND"}, {12, "WORKER"}} {
		if got := strings.Join(strings.Fields(Plain(table.Lines(tt.w)[0])), " "); got != tt.want {
			t.Errorf("%d columns show %q, want %q", tt.w, got, tt.want)
		}
	}
	table.Sorted = 2 // which one that is has to be seen
	if got := strings.Join(strings.Fields(Plain(table.Lines(16)[0])), " "); got != "WORKER NODE▲" {
		t.Errorf("sorted by NODE it shows %q", got)
	}
}

func TestPartsOfALineGiveWayInTheirOrder(t *testing.T) {
	for w, want := range map[int]string{
		20: "one  two  three  ?", 18: "one  two  three  ?", 17: "one  three  ?", 12: "three  ?", 8: "three  ?", 7: "?", 0: "",
	} {
		if got := Join(w, Part{"one", 2}, Part{"two", 2}, Part{"three", 1}, Part{"?", 0}); got != want {
			t.Errorf("%d columns show %q, want %q", w, got, want)
		}
	}
	if got := Join(9); got != "" {
		t.Errorf("nothing is %q", got)
	}
}

func TestTheChosenRowIsSeenWithoutColours(t *testing.T) {
	table := Table{Sorted: -1, Chosen: "b", Columns: []Column{{Title: "X"}}, Rows: []Row{{ID: "a", Cells: []Cell{Text("a")}}, {ID: "b", Cells: []Cell{Text("b")}}}}
	lines := table.Lines(10)
	if got := strings.TrimSpace(ASCII(Plain(lines[2]))); got != "> b" {
		t.Errorf("the chosen row is %q, want a mark before it", got)
	}
	if got := strings.TrimSpace(Plain(lines[1])); got != "a" {
		t.Errorf("another row is %q", got)
	}
}

func TestABoxLiesOverAScreen(t *testing.T) {
	screen := []string{"aaaaaaaaaa", Bad.In("bbbbbbbbbb"), "cccccccccc", "dddddddddd", "eeeeeeeeee"}
	got := Over(screen, Box("", []string{"X"}, 6), 2, 1, 10)
	want := []string{"aaaaaaaaaa", "bb╭────╮bb", "cc│ X  │cc", "dd╰────╯dd", "eeeeeeeeee"}
	for i := range want {
		if Plain(got[i]) != want[i] {
			t.Errorf("line %d is %q, want %q", i, Plain(got[i]), want[i])
		}
	}
}

// TestBarsCanBeCompared: the same value is the same bar, whatever is beside it.
func TestBarsCanBeCompared(t *testing.T) {
	for _, tt := range []struct {
		values []float64
		span   int
		want   string
	}{
		{nil, 4, "    "}, {[]float64{0, 0.9}, 4, "  ▁▁"}, {[]float64{0.9, 1, 2, 3.9}, 4, "▁▂▃▃"}, {[]float64{4, 8, 16, 32, 64}, 4, "▅▆▇█"}, {[]float64{1e9}, 4, "   █"},
		{[]float64{9, 1, 1, 3, 5, 0, 0, 0, 8}, 8, "▂▄▁▄"}, // two in a bar
		{[]float64{math.NaN(), math.Inf(1), -1, 1}, 4, "▁█▁▂"},
	} {
		if got := Spark(tt.values, tt.span, 4); got != tt.want {
			t.Errorf("Spark(%v, %d) = %q, want %q", tt.values, tt.span, got, tt.want)
		}
	}
	if got := ASCII(string(bars)); got != "_.:-=+*#" {
		t.Errorf("in ASCII the bars are %q, of which some look the same", got)
	}
}
