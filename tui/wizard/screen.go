package wizard

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Screen asks on the whole terminal.
func Screen(title string, s Script, options ...tea.ProgramOption) (Answers, error) {
	m := &screen{way: begin(s), title: title, width: 80, height: 24}
	m.show()
	if _, err := tea.NewProgram(m, options...).Run(); err != nil {
		return nil, fmt.Errorf("show the wizard: %w", err)
	}
	if m.more {
		return nil, ErrLeft
	}
	return m.answers, nil
}

type screen struct {
	*way
	title         string
	width, height int
	input         view.Input
	chosen        int
	checking      bool
	wrong         error
}

// checked is what became of an answer.
type checked struct {
	answer string
	err    error
}

func (m *screen) Init() tea.Cmd { return nil }

// show begins with the present question.
func (m *screen) show() {
	m.input, m.wrong = view.Field(m.now.Default).Mark(true), nil
	if m.now.Secret {
		m.input = m.input.Secret()
	}
	m.chosen = max(0, slices.IndexFunc(m.now.Choices, func(c Choice) bool { return c.Value == m.now.Default }))
}

func (m *screen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		if msg.Width > 0 { // a serial line does not know
			m.width, m.height = msg.Width, msg.Height
		}
	case tea.PasteMsg:
		m.input = m.input.Write(view.Typed{Text: msg.Content, Msg: msg})
	case tea.KeyPressMsg:
		return m, m.press(msg)
	case checked:
		if m.checking, m.wrong = false, msg.err; msg.err != nil {
			break
		}
		if m.forward(msg.answer); !m.more {
			return m, tea.Quit
		}
		m.show()
	}
	return m, nil
}

func (m *screen) press(k tea.KeyPressMsg) tea.Cmd {
	q := m.now
	switch key, n := k.String(), len(q.Choices); {
	case key == "ctrl+c":
		return tea.Quit
	case m.checking || !m.more:
	case key == "esc":
		m.back()
		m.show()
	case key == "enter" && m.chosen >= 0:
		written := m.input.Value()
		if m.checking = true; n > 0 {
			written = q.Choices[m.chosen].Value
		}
		return func() tea.Msg {
			answer, err := q.Take(written)
			return checked{answer, err}
		}
	case n == 0:
		m.input = m.input.Write(view.Typed{Key: key, Text: k.Text, Msg: k})
	case key == "up":
		m.chosen = (max(m.chosen, 0) + n - 1) % n
	case key == "down" || key == "tab":
		m.chosen = (m.chosen + 1) % n
	case k.Code >= '1' && k.Code <= '9' && int(k.Code-'1') < n:
		m.chosen = int(k.Code - '1')
	case k.Text != "": // so that Enter behind a word takes nothing that was not meant
		m.chosen, m.wrong = -1, errors.New("choose by number or with the arrows")
	}
	return nil
}

func (m *screen) View() tea.View {
	w := max(min(m.width, 100)-4, 10)
	lines := m.lines(w, m.chosen)
	if len(m.now.Choices) == 0 {
		lines = append(lines, "> "+m.input.Draw(w-2))
	}
	if m.checking {
		lines = append(lines, "", "checking ...")
	} else if m.wrong != nil {
		lines = append(lines, "")
		for _, l := range draw.Wrap("! "+draw.Clean(m.wrong.Error()), w) {
			lines = append(lines, draw.Bad.In(l))
		}
	}
	lines = lines[max(0, len(lines)-max(m.height-4, 1)):] // the answer stays in sight
	v := tea.NewView(strings.Join(draw.Crop(slices.Concat(
		[]string{draw.Title.In(m.title)},
		draw.Box(fmt.Sprintf("%d. %s", len(m.before)+1, m.now.Title), lines, w+4),
		[]string{draw.KeyCap.In("enter") + " next  " + draw.KeyCap.In("esc") + " back  " + draw.KeyCap.In("ctrl+c") + " quit without changes"},
	), m.width, m.height), "\n"))
	v.AltScreen = true
	return v
}
