package view_test

import (
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/tui/draw"
	"bellwether/tui/view"
)

func pasted(text string) view.Typed {
	return view.Typed{Text: text, Msg: tea.PasteMsg{Content: text}}
}

func pressed(name string, code rune) view.Typed {
	return view.Typed{Key: name, Msg: tea.KeyPressMsg{Code: code}}
}

// TestWhatIsWrittenCannotControlTheTerminal pastes what hides and reorders text.
func TestWhatIsWrittenCannotControlTheTerminal(t *testing.T) {
	in := view.Field("").Write(pasted("a\u202ebc\u2066\x1b[2J"))
	if got, want := strings.TrimSpace(draw.Plain(in.Draw(40))), `a\u202ebc\u2066[2J`; got != want {
		t.Errorf("it shows %q, want %q", got, want)
	}
}

// TestTextIsTakenWholeOrNotAtAll: a path without its end is that of another file.
func TestTextIsTakenWholeOrNotAtAll(t *testing.T) {
	long := strings.Repeat("0123456789abcdef", 4<<10) // 64 KiB
	in := view.Field("").Write(pasted(long))
	if in.Value() != long {
		t.Fatalf("%d of %d characters were taken", len(in.Value()), len(long))
	}
	in = in.Write(pasted("x"))
	if got := draw.Plain(in.Draw(40)); in.Value() != long || !strings.HasSuffix(got, "too long, not taken") {
		t.Errorf("it has %d characters and shows %q", len(in.Value()), got)
	}
	if in = in.Write(pressed("backspace", tea.KeyBackspace)); strings.Contains(in.Draw(40), "too long") {
		t.Errorf("it shows %q", in.Draw(40))
	}
}

// TestTheCursorStandsWhereTextIsWritten, also behind what is shown in more characters.
func TestTheCursorStandsWhereTextIsWritten(t *testing.T) {
	in := view.Field("a\u202eb").Write(pressed("left", tea.KeyLeft))
	for w, want := range map[int]string{20: `a\u202e[b]`, 4: "02e[b]"} {
		if got := strings.NewReplacer("\x1b[7;36m", "[", "\x1b[m", "]").Replace(in.Draw(w)); got != want {
			t.Errorf("in %d columns it shows %q, want %q", w, got, want)
		}
	}
}

// TestAPartOfTextBeginsWithALetter: a mark would be set on what stands before the field.
func TestAPartOfTextBeginsWithALetter(t *testing.T) {
	in := view.Field(strings.Repeat("e\u0301", 30))
	if got := []rune(draw.Plain(in.Draw(10))); got[0] != 'e' {
		t.Errorf("it begins with %U", got[0])
	}
}

// TestAFilterBeginsAnew where something is typed, and goes on where the cursor moves.
func TestAFilterBeginsAnew(t *testing.T) {
	all := rows("alice", "alina", "bob")
	x := view.Typed{Key: "b", Text: "b", Msg: tea.KeyPressMsg{Code: 'b', Text: "b"}}
	for _, tt := range []struct {
		name string
		keys []view.Typed
		want string
	}{
		{"typed", []view.Typed{x}, "b"},
		{"cleared", []view.Typed{pressed("backspace", tea.KeyBackspace)}, ""},
		{"moved in", []view.Typed{pressed("left", tea.KeyLeft), x}, "albi"},
		{"kept", []view.Typed{pressed("enter", tea.KeyEnter)}, "ali"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := view.List{Sort: -1, Columns: []draw.Column{{Title: "NAME"}}}.Edit(false).Update(all, 0, 10, pasted("ali")).
				Update(all, 0, 10, pressed("enter", tea.KeyEnter)).Edit(false)
			for _, k := range tt.keys {
				l = l.Update(all, 0, 10, k)
			}
			if got, _ := l.Filter(); got != tt.want {
				t.Errorf("the filter is %q, want %q", got, tt.want)
			}
		})
	}
}
