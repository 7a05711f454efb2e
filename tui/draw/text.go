package draw

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"
)

// maxMarks is how many combining marks a character may carry; more of them
// would grow over the lines around it.
const maxMarks = 2

// Clean makes text harmless for a terminal: what controls one, or hides or
// reorders text, is shown as an escape such as \x1b or \u202e. So is what makes
// terminals differ on how wide a text is, as they count characters or what these are
// joined to: a line would be too wide for some.
func Clean(s string) string {
	if plain(s) {
		return s
	}
	s = apart.Replace(s)
	var b strings.Builder
	for last := ' '; s != ""; {
		text, n := one(last, s)
		b.WriteString(text)
		last, _ = utf8.DecodeLastRuneInString(text)
		s = s[n:]
	}
	return b.String()
}

// apart are letters that are counted as marks by some; as two characters, which look
// the same, they are a mark and a letter for all.
var apart = strings.NewReplacer("\u0e33", "\u0e4d\u0e32", "\u0eb3", "\u0ecd\u0eb2")

// one is how the beginning of s is shown behind a character, and how long that was: a
// letter with its marks, or one character as an escape.
func one(last rune, s string) (text string, n int) {
	if s[0] >= ' ' && s[0] <= '~' && (len(s) == 1 || s[1] < utf8.RuneSelf) {
		return s[:1], 1
	}
	r, n := utf8.DecodeRuneInString(s)
	if controls(r) || joined(last, r) {
		q := strconv.QuoteRuneToASCII(r)
		return q[1 : len(q)-1], n
	}
	if all, w := ansi.FirstGraphemeCluster(s, ansi.GraphemeWidth); w == ansi.StringWidthWc(all) && marks(all[n:]) <= maxMarks {
		return all, len(all)
	}
	return s[:n], n
}

// joined reports whether a character becomes one with that before it, or with any that
// follows.
func joined(last, r rune) bool {
	one := func(a, b rune) bool {
		pair := string([]rune{a, b})
		all, _ := ansi.FirstGraphemeCluster(pair, ansi.GraphemeWidth)
		return len(all) == len(pair)
	}
	return one(last, r) || one(r, 'a')
}

// marks counts those that take no room; with anything else among them they are too many.
func marks(s string) (n int) {
	for _, r := range s {
		if !unicode.Is(unicode.Mn, r) || controls(r) {
			return maxMarks + 1
		}
		n++
	}
	return n
}

// plain reports whether text is printable ASCII, which most text is.
func plain(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// controls reports whether a character does something else than to be seen, or has
// another width in each terminal, as those do that only a later Unicode assigns.
func controls(r rune) bool {
	return unicode.IsControl(r) || r == unicode.ReplacementChar ||
		unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Co, unicode.Cn, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point, unicode.Regional_Indicator, disputed)
}

// disputed are the vowels and ends of Korean syllables, which many take for marks, and
// numbers in squares.
var disputed = &unicode.RangeTable{R16: []unicode.Range16{{Lo: 0x1160, Hi: 0x11ff, Stride: 1}, {Lo: 0x3248, Hi: 0x324f, Stride: 1}, {Lo: 0xd7b0, Hi: 0xd7ff, Stride: 1}}}

// Width is how many columns a line takes.
func Width(line string) int {
	w := 0
	for i := 0; i < len(line); w++ {
		switch r, n := utf8.DecodeRuneInString(line[i:]); {
		case r >= ' ' && r <= '~', narrow(r):
			i += n
		case sgr(line[i:]) > 0:
			i += sgr(line[i:])
			w--
		default:
			return ansi.StringWidth(line) // ten times slower
		}
	}
	return w
}

// narrow reports whether r is a frame, a bar or a mark of the screens: one column wide.
func narrow(r rune) bool { return r >= '─' && r <= '█' || braille(r) || r > '~' && glyphs[r] != 0 }

func braille(r rune) bool { return r >= 0x2800 && r <= 0x28ff }

// sgr is the length of the SGR sequence at the start of s; 0 if there is none.
func sgr(s string) int {
	if !strings.HasPrefix(s, "\x1b[") {
		return 0
	}
	i := 2
	for i < len(s) && (s[i] >= '0' && s[i] <= '9' || s[i] == ';') {
		i++
	}
	if i == len(s) || s[i] != 'm' {
		return 0
	}
	return i + 1
}

// Cut makes a line at most w columns wide; one that was cut ends in "…".
func Cut(line string, w int) string {
	switch {
	case w <= 0:
		return ""
	case Width(line) <= w:
		return line
	}
	return ansi.Truncate(line, w, "…")
}

// Fit makes a line exactly w columns wide.
func Fit(line string, w int) string {
	if have := Width(line); w > 0 && have <= w {
		return line + strings.Repeat(" ", w-have)
	}
	line = Cut(line, w)
	return line + strings.Repeat(" ", max(0, w-Width(line)))
}

// Right is Fit with the text at the right end.
func Right(line string, w int) string {
	line = Cut(line, w)
	return strings.Repeat(" ", max(0, w-Width(line))) + line
}

// Part is a piece of a line that is made of several.
type Part struct {
	Text string
	// Spare tells in what order parts are left out where there is no room, as that of
	// a Column does: the highest first. Those with 0 stay.
	Spare int
}

// Join puts parts into one line of at most w columns, with two spaces between them.
func Join(w int, parts ...Part) string {
	parts = slices.Clone(parts)
	for {
		text := make([]string, len(parts))
		worst := 0
		for i, p := range parts {
			text[i] = p.Text
			if p.Spare >= parts[worst].Spare { // of equal ones the last
				worst = i
			}
		}
		line := strings.Join(text, "  ")
		if Width(line) <= w || parts[worst].Spare == 0 {
			return Cut(line, w)
		}
		parts = slices.Delete(parts, worst, worst+1)
	}
}

// Crop makes lines fit into a room: at most h of them, each at most w columns wide.
func Crop(lines []string, w, h int) []string {
	lines = lines[:max(0, min(len(lines), h))]
	out := make([]string, 0, len(lines))
	for _, l := range lines {
		out = append(out, Cut(l, w))
	}
	return out
}

// Wrap breaks text into lines of at most w columns, at spaces where there are
// some.
func Wrap(text string, w int) []string {
	if w <= 0 {
		return nil
	}
	return strings.Split(ansi.Wrap(text, w, ""), "\n")
}

// Paragraph is text, made harmless, in as many lines as it takes.
func Paragraph(s Style, text string, w int) []string {
	lines := Wrap(Clean(text), w)
	for i, l := range lines {
		lines[i] = s.In(l)
	}
	return lines
}

// CallTime is how long a call lasts: 0:07, 12:34 or 1:02:03.
func CallTime(d time.Duration) string {
	s := max(0, int(d/time.Second)) // the node's clock may be ahead
	if s < 3600 {
		return fmt.Sprintf("%d:%02d", s/60, s%60)
	}
	return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
}

// Span is a time in words, to one unit: "14 s", "9 min", "3 h", "2 days".
func Span(d time.Duration) string {
	d = d.Abs()
	switch {
	case d < time.Minute:
		return strconv.Itoa(int(d/time.Second)) + " s"
	case d < 2*time.Hour:
		return strconv.Itoa(int(d/time.Minute)) + " min"
	case d < 48*time.Hour:
		return strconv.Itoa(int(d/time.Hour)) + " h"
	}
	return strconv.Itoa(int(d/(24*time.Hour))) + " days"
}

// glyphs are what the screens draw, with their stand-ins in ASCII.
var glyphs = map[rune]byte{
	'─': '-', '│': '|', '┌': '+', '┐': '+', '└': '+', '┘': '+', '├': '+', '┤': '+', '┬': '+', '┴': '+', '┼': '+', '═': '=',
	'▶': '>', '◀': '<', '→': '>', '←': '<', '↑': '^', '↓': 'v', '▲': '^', '▼': 'v', '…': '~', '·': '.', '●': '*', '○': 'o', '✓': '+', '✗': 'x', '⇄': '=',
	'▁': '_', '▂': '.', '▃': ':', '▄': '-', '▅': '=', '▆': '+', '▇': '*', '█': '#', '░': '.',
	'╭': '+', '╮': '+', '╰': '+', '╯': '+', '■': '#', '–': '-', '◆': '@',
}

// ASCII replaces everything that is not ASCII, for terminals that cannot show
// it. Widths stay.
func ASCII(line string) string {
	var b strings.Builder
	for i := 0; i < len(line); {
		seq, w, n, _ := ansi.DecodeSequence(line[i:], ansi.NormalState, nil)
		if n <= 0 {
			break
		}
		i += n
		if w == 0 || seq[0] < 0x80 && len(seq) == 1 {
			if seq[0] < 0x80 {
				b.WriteString(seq)
			}
			continue
		}
		c := byte('?')
		for _, r := range seq {
			if g, ok := glyphs[r]; ok {
				c = g
			} else if braille(r) {
				c = " __..::##"[bits.OnesCount8(uint8(r))]
			}
			break
		}
		for range w {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// Plain is a line without its styles.
func Plain(line string) string { return ansi.Strip(line) }
