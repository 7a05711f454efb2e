package wizard

import (
	"bufio"
	"errors"
	"io"
	"maps"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/tui/draw"
)

// script asks which, and then for that.
func script(a Answers) (Question, bool) {
	if a["which"] == "" {
		return Question{Key: "which", Default: "tea", Text: []string{strings.Repeat("long ", 60)}, Choices: []Choice{{Value: "tea"}, {Value: "milk"}}}, true
	}
	return Question{Key: a["which"]}, a[a["which"]] == ""
}

func TestLinesAskAgainAndGoBack(t *testing.T) {
	for typed, want := range map[string]Answers{
		"\nhot\n":              {"which": "tea", "tea": "hot"},
		"3\n1\n\n<\n2\ncold\n": {"which": "milk", "milk": "cold"},
		"<\nmilk\n<\n\n1\n":    {"which": "milk", "milk": "1"},
		"1\n":                  nil,
	} {
		in := bufio.NewReader(strings.NewReader(typed))
		got, err := Lines(script, func(bool) (string, error) { return in.ReadString('\n') }, io.Discard)
		if !maps.Equal(got, want) || errors.Is(err, ErrLeft) != (want == nil) {
			t.Errorf("%q gives %v, %v", typed, got, err)
		}
	}
}

func TestTheScreenFitsAnyTerminal(t *testing.T) {
	for size := 1; size < 120; size++ {
		m := &screen{way: begin(script)}
		m.show()
		for _, msg := range []tea.Msg{
			tea.WindowSizeMsg{Width: size, Height: size/3 + 1}, tea.KeyPressMsg{Code: tea.KeyDown}, tea.KeyPressMsg{Code: tea.KeyEnter},
			tea.KeyPressMsg{Code: tea.KeyEnter}, tea.PasteMsg{Content: strings.Repeat("x", 400)}, tea.KeyPressMsg{Code: tea.KeyEnter},
		} {
			if _, then := m.Update(msg); then != nil {
				m.Update(then())
			}
			for i, line := range strings.Split(m.View().Content, "\n") {
				if draw.Width(line) > m.width || i >= m.height {
					t.Fatalf("line %d at width %d: %s", i, size, line)
				}
			}
		}
		if len(m.answers["milk"]) != 400 {
			t.Fatalf("the answers are %v", m.answers)
		}
	}
}

func TestAWordAtAMenuChoosesNothing(t *testing.T) {
	m := &screen{way: begin(script)}
	m.show()
	for _, key := range "m2" {
		m.Update(tea.KeyPressMsg{Code: key, Text: string(key)})
		if _, then := m.Update(tea.KeyPressMsg{Code: tea.KeyEnter}); then != nil {
			m.Update(then())
		}
	}
	if m.answers["which"] != "milk" {
		t.Errorf("the answers are %v", m.answers)
	}
}
