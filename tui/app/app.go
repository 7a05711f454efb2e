// Package app is the terminal UI as a whole: it holds the screens, feeds them,
// carries out what they ask for and frames what they draw.
//
// New gives a bubbletea model, which runs on a local terminal (Run) or in a
// session over SSH. It talks to one node by its admin API and to nothing else.
//
// What always holds: no line is wider than the window and no view higher; every
// key is listed in the help; nothing is changed but by a plan or a form that was
// shown. While the node does not answer the last picture stays, with its age, and
// nothing can be changed; it is asked again each second for as long as it takes.
package app

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/overview"
	"bellwether/tui/view"
)

// Config is what New needs.
type Config struct {
	Client *api.Client
	// Ring and Voicemail are given at a PN. The ring is then the first page, and Name is shown
	// in the first line.
	Ring      api.RingSource
	Voicemail api.MediaCatalog
	Name      string
	// Env is the terminal's environment, as os.Environ gives it: LANG and the like
	// say whether it shows more than ASCII.
	Env []string
	// Aside is shown above the keys, asked anew each second. It may have several lines. Optional.
	Aside func() string
	// WebPage returns the address of a page for web calls, shown with Aside. Optional.
	WebPage func() string
	// NoFiles says why the operator may write no files where this runs, such as on a
	// node that is somebody else's; empty: it may.
	NoFiles string
	Shell   string // that of view.Context
	// Drill is that of view.Context. Optional.
	Drill func(ctx context.Context, say func(string)) (result string, err error)
	Demo  view.Demo // optional
	// CommandLine is that of the program, for the palette.
	CommandLine CommandLine
}

// fps is how often the screen is drawn at most. A key waits for the next time, and each
// time costs a little, though nothing is drawn where nothing has changed.
const fps = 24

// Run runs the UI on this process's terminal until the operator quits or ctx ends.
func Run(ctx context.Context, cfg Config) error {
	if cfg.Env == nil {
		cfg.Env = os.Environ()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	_, err := tea.NewProgram(New(ctx, cfg), Options(ctx, cfg.Env)...).Run()
	if ctx.Err() != nil {
		return nil // it was asked to end
	}
	return err
}

// Options are those that the program needs wherever it runs.
func Options(ctx context.Context, env []string) []tea.ProgramOption {
	options := []tea.ProgramOption{tea.WithContext(ctx), tea.WithFPS(fps), tea.WithEnvironment(env), tea.WithoutSignalHandler()}
	if variables(env)["NO_COLOR"] != "" { // whatever it is (no-color.org); the library wants it to be true
		options = append(options, tea.WithColorProfile(colorprofile.ASCII))
	}
	return options
}

// variables are those of an environment, by name.
func variables(env []string) map[string]string {
	value := map[string]string{}
	for _, kv := range env {
		k, v, _ := strings.Cut(kv, "=")
		value[k] = v
	}
	return value
}

// layer is a screen on the stack. Its number stays while it is there, so that
// answers find it.
type layer struct {
	id     int
	screen view.Screen
	modal  bool
}

// Model is the UI's state (tea.Model). It is used as a value by one goroutine.
type Model struct {
	aside   func() string
	webPage func() string
	name    string
	line    CommandLine
	feed    *feed
	calls   *calls

	c      view.Context
	w, h   int // of the window
	tabs   []tab
	tab    int
	layers []layer // the lowest one is that of the tab
	ids    int

	ascii   bool
	noColor bool
	mouse   bool

	ending bool   // the operator has quit, and something is still being changed
	beside string // what aside said last
	said   string // above the hints; empty: nothing
	badly  bool
	unread bool // it went wrong, and no key was pressed since
	saidAt time.Time

	frame      *tea.View // the last result of View
	reuseFrame bool
}

// New returns the UI in its first state. What it starts ends with ctx.
func New(ctx context.Context, cfg Config) Model {
	m := Model{
		aside: cfg.Aside, webPage: cfg.WebPage, line: cfg.CommandLine,
		feed: newFeed(ctx, cfg.Client), calls: newCalls(ctx, cfg.Client),
		tabs: tabs(), ascii: !unicodeIn(cfg.Env), mouse: true, w: 80, h: 24, frame: new(tea.View),
	}
	m.name, m.noColor = cfg.Name, variables(cfg.Env)["NO_COLOR"] != ""
	m.connect(cfg)
	m.c.Drill, m.c.Demo = cfg.Drill, cfg.Demo
	m.c.Now = time.Now()
	m.c.NoFiles, m.c.Shell = cfg.NoFiles, cfg.Shell
	m.layers = []layer{{screen: m.tabs[0].screen}}
	return m
}

// unicodeIn reports whether a terminal's locale is UTF-8 (POSIX.1-2017, 8.2).
func unicodeIn(env []string) bool {
	value := variables(env)
	for _, k := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if v := strings.ToLower(value[k]); v != "" {
			return strings.Contains(v, "utf-8") || strings.Contains(v, "utf8")
		}
	}
	return false
}

type tickMsg time.Time

// tick waits for the next second. That of the library would go on after the end.
func tick(ctx context.Context) tea.Cmd {
	return func() tea.Msg {
		next := time.NewTimer(time.Second)
		defer next.Stop()
		select {
		case t := <-next.C:
			return tickMsg(t)
		case <-ctx.Done():
			return nil
		}
	}
}

// Init begins to listen to the node.
func (m Model) Init() tea.Cmd {
	return tea.Batch(m.feed.start(), tick(m.feed.ctx), func() tea.Msg { return openedMsg{} })
}

// openedMsg comes once, when the program runs.
type openedMsg struct{}

// Update folds one message.
func (m Model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	var cmd tea.Cmd
	m.reuseFrame = false
	switch msg := msg.(type) {
	case openedMsg:
		cmd = m.tell(0, view.Opened{})
	case tea.WindowSizeMsg:
		m.w, m.h = max(0, msg.Width), max(0, msg.Height)
	case tickMsg:
		m.c.Now = time.Time(msg)
		m.reuseFrame = m.c.Now.Sub(m.c.At) < time.Second // the next status or tick draws it
		if m.aside != nil {
			m.beside = m.aside()
		}
		if said := m.c.Now.Sub(m.saidAt); !m.ending && (said > blameFor || said > sayFor && !m.badly) {
			m.said = ""
		}
		cmd = tea.Batch(tick(m.feed.ctx), m.tellAll(view.Tick{}))
	case newsMsg:
		back := m.c.Lost != "" && msg.Lost == ""
		first := m.c.At.IsZero()
		m.take(msg)
		cmd = tea.Batch(m.feed.next, m.tellAll(view.News{}))
		if first && view.Standalone(m.c.Status) && m.tab == 0 && len(m.layers) == 1 {
			cmd = tea.Batch(cmd, m.turn(slices.IndexFunc(m.tabs, func(t tab) bool { return t.key == "w" })))
		}
		if back && strings.Contains(m.said, notConnected) {
			m.said = ""
		}
		if back { // what it asked meanwhile had no answer
			cmd = tea.Batch(cmd, m.tell(len(m.layers)-1, view.Opened{Again: true}))
		}
	case answerMsg:
		cmd = m.answered(msg)
	case tea.KeyPressMsg:
		cmd = m.key(msg)
	case tea.PasteMsg:
		cmd = m.paste(msg.Content)
	case tea.MouseClickMsg:
		cmd = m.click(tea.Mouse(msg))
	case tea.MouseWheelMsg:
		switch msg.Button {
		case tea.MouseWheelUp:
			cmd = m.tell(len(m.layers)-1, view.Wheel{Lines: -3})
		case tea.MouseWheelDown:
			cmd = m.tell(len(m.layers)-1, view.Wheel{Lines: 3})
		}
	}
	return m, cmd
}

// How long a message stays, and what went wrong. Both go with the page that they are
// about.
const (
	sayFor   = 8 * time.Second
	blameFor = 30 * time.Second
)

// say shows a message. One about what went wrong stays beside it until a key is pressed:
// of two changes one may fail and the other not.
func (m *Model) say(text string, bad bool) {
	if m.unread && m.said != "" {
		text, bad = m.said+"; "+text, true
	}
	m.said, m.badly, m.saidAt, m.unread = text, bad, m.c.Now, bad
}

// keptEvents is more than a window shows.
const keptEvents = 100

// take notes what the node said.
func (m *Model) take(n newsMsg) {
	m.c.Lost = n.Lost
	if n.History != nil {
		m.c.History, m.c.Loads = n.History, loads(n.History)
	}
	if n.Status != nil {
		if !m.c.At.IsZero() {
			events := slices.Concat(m.c.Events, overview.Changes(m.c.Status, *n.Status, n.At))
			m.c.Events = events[max(0, len(events)-keptEvents):]
		}
		m.c.Status, m.c.At = *n.Status, n.At
		m.c.Now = n.At
	}
	if n.Access.Role != "" {
		m.c.Access = n.Access
	}
}

func (m Model) top() layer { return m.layers[len(m.layers)-1] }

// tell gives a message to the screen at a place of the stack.
func (m *Model) tell(i int, msg view.Msg) tea.Cmd {
	l := m.layers[i]
	c := m.context(l)
	next, asks := l.screen.Update(&c, msg)
	return m.put(l.id, next, asks)
}

// tellAll gives a message to every screen.
func (m *Model) tellAll(msg view.Msg) tea.Cmd {
	var cmds []tea.Cmd
	for _, l := range append([]layer(nil), m.layers...) {
		if i := m.find(l.id); i >= 0 {
			cmds = append(cmds, m.tell(i, msg))
		}
	}
	return tea.Batch(cmds...)
}

func (m *Model) find(id int) int {
	for i, l := range m.layers {
		if l.id == id {
			return i
		}
	}
	return -1
}

// put stores the new value of a screen and does what it asks for.
func (m *Model) put(id int, s view.Screen, asks []view.Ask) tea.Cmd {
	if i := m.find(id); i >= 0 {
		m.layers = append([]layer(nil), m.layers...)
		m.layers[i].screen = s
	}
	var cmds []tea.Cmd
	for _, a := range asks {
		cmds = append(cmds, m.do(id, a))
	}
	return tea.Batch(cmds...)
}

// context is what a screen looks at: the room is its own.
func (m Model) context(l layer) view.Context {
	c := m.c
	c.Plain = m.ascii || m.noColor
	g := m.geometry(l)
	c.Width, c.Height, c.Detail, c.Split = g.w, g.h, g.detail, g.split
	return c
}

const (
	above       = 2  // lines over a screen
	below       = 1  // under it, and under what is said
	dialogWidth = 84 // of a modal screen, with its box
)

// View draws the window.
func (m Model) View() tea.View {
	if m.reuseFrame {
		return *m.frame
	}
	lines := m.lines()
	for i, l := range lines {
		if m.ascii {
			l = draw.ASCII(l)
		}
		lines[i] = draw.Cut(l, m.w)
	}
	v := tea.NewView(strings.Join(lines, "\n"))
	v.AltScreen = true
	v.WindowTitle = "bellwether"
	if m.mouse {
		v.MouseMode = tea.MouseModeCellMotion
	}
	*m.frame = v
	return v
}
