package app

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// palette is where a command is typed.
type palette struct {
	line  CommandLine
	pages []view.Command // what the pages have as they are now
	input view.Input
	// chosen is the text of an offer: what is offered may change while somebody presses
	// enter. Where it is gone nothing is chosen until the operator moves or types.
	chosen string

	names  []string // that the node found
	looked looked   // for what
}

// looked is what the node looks for: names for a command that contain a text.
type looked struct{ words, text string }

func newPalette(m *Model) palette {
	p := palette{line: m.line, input: view.Field("")}
	for i, t := range m.tabs {
		l := layer{screen: t.screen}
		if i == m.tab {
			l = m.layers[0]
		}
		if s, ok := l.screen.(view.Commander); ok {
			c := m.context(l)
			p.pages = append(p.pages, s.Commands(&c)...)
		}
	}
	return p
}

func (palette) Title() string { return "command" }
func (palette) Typing() bool  { return true }

// Keys are for the hints at the bottom; the keys themselves come as text.
func (p palette) Keys(c *view.Context) []view.Key {
	do := func(key string) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return p.Update(c, view.Typed{Key: key}) }
	}
	return []view.Key{
		{On: []string{"enter"}, Help: "do it", Hint: true, Do: do("enter")},
		{On: []string{"tab"}, Help: "complete", Hint: true, Do: do("tab")},
		{On: []string{"down"}, Help: "next", Hint: true, Do: do("down")},
	}
}

// words are those that are typed; the name of the program may stand before them.
// There are none while a quote is open.
func (p palette) words() []string {
	words, _ := view.Words(p.input.Value())
	if len(words) > 0 && words[0] == "bellwether" {
		return words[1:]
	}
	return words
}

// reading is how a typed line can be meant as a command.
type reading struct {
	words int      // that name the command
	whole bool     // all of its words are there, or the last one
	text  []string // behind them
	plain bool     // it stands behind --, so nothing of it is a flag
}

// flags reports whether a line has flags, which no screen knows.
func (p palette) flags(r reading) bool { return !r.plain && slices.ContainsFunc(r.text, p.line.isFlag) }

// shell is the text as it is written in a shell.
func (r reading) shell() string {
	var words []string
	if r.plain {
		words = append(words, "--")
	}
	for _, t := range r.text {
		words = append(words, view.Quote(t))
	}
	return strings.Join(words, " ")
}

// read finds the words of a command in what is typed: each typed word begins one of
// them, in their order. false: it is not about this command.
func read(x view.Command, typed []string) (reading, bool) {
	words := strings.Fields(strings.ToLower(x.Words))
	next := 0
	for n, t := range typed {
		if t == "--" && n+1 < len(typed) {
			return reading{n, next == len(words), typed[n+1:], true}, next > 0 && x.With != nil
		}
		t = strings.ToLower(t)
		i := slices.IndexFunc(words[next:], func(w string) bool { return strings.HasPrefix(w, t) || t == w+"s" })
		switch {
		case i >= 0:
			next += i + 1
		case n == 0 && x.Also != "" && strings.HasPrefix(x.Also, t):
			next = len(words)
		default:
			return reading{n, next == len(words), typed[n:], false}, next > 0 && x.With != nil
		}
	}
	return reading{len(typed), next == len(words), nil, false}, true
}

// offer is a line of the palette. Where ask is nil it has to be gone on with.
type offer struct {
	text, takes, does string
	ask               view.Ask
	role              api.Role // that it needs
}

// offers are the commands that fit what is typed, and of these those with the most of
// its words. Those with a screen come first.
func (p palette) offers(c *view.Context) []offer {
	typed := p.words()
	if len(typed) == 0 && strings.TrimSpace(p.input.Value()) != "" {
		return nil
	}
	var out []offer
	most := 0
	add := func(r reading, more []offer) {
		if r.words < most || len(more) == 0 {
			return
		}
		if r.words > most {
			most, out = r.words, nil
		}
		for _, o := range more {
			if !slices.ContainsFunc(out, func(x offer) bool { return x.text == o.text }) {
				out = append(out, o)
			}
		}
	}
	screens := p.screens(c)
	for _, x := range screens {
		allowed := x.Role == "" || c.Access.Role.Includes(x.Role) // as the keys that do the same
		if r, ok := read(x, typed); ok && allowed && !p.flags(r) {
			add(r, p.offered(x, strings.Join(r.text, " ")))
		}
	}
	flags := len(out) == 0 && slices.ContainsFunc(typed, p.line.isFlag)
	for _, k := range p.line.Commands {
		x := view.Command{Words: k.Words, With: func(string) view.Ask { return nil }}
		if r, ok := read(x, typed); ok && (r.whole || r.text == nil) && (flags || !slices.ContainsFunc(screens, func(s view.Command) bool { return s.Words == x.Words })) {
			add(r, []offer{shell(c, k, r.shell())})
		}
	}
	// "check" means that command, although "ifc check" has a screen.
	if i := slices.IndexFunc(out, func(o offer) bool { return o.text == strings.Join(typed, " ") }); i > 0 {
		out = slices.Concat(out[i:i+1], out[:i], out[i+1:])
	}
	return out
}

// screens are the commands with a screen. What they do is said as on the command line.
func (p palette) screens(c *view.Context) []view.Command {
	out := append(commands(c), p.pages...)
	for i, x := range out {
		if at := slices.IndexFunc(p.line.Commands, func(k Command) bool { return k.Words == x.Words }); x.Does == "" && at >= 0 {
			out[i].Does = p.line.Commands[at].Does
		}
	}
	return out
}

// shell answers a command without a screen, or with flags, which have none.
func shell(c *view.Context, x Command, text string) offer {
	where := "in a shell"
	if c.NoFiles != "" {
		where += " of the node's machine"
	}
	o := offer{text: x.Words + " " + text, does: x.Does + " (" + where + ")"}
	if text == "" {
		o.text, o.takes = x.Words, x.Takes
	}
	o.ask = view.Say{Text: "This has no screen. Run it " + where + ": " + strings.TrimSpace("bellwether "+o.text+" "+o.takes)}
	return o
}

// offered is a command with the text that is written behind its words, and with the
// names that could be meant.
func (p palette) offered(x view.Command, text string) []offer {
	names := x.Names
	if x.Find != nil && p.looked == (looked{x.Words, text}) {
		names = p.names
	}
	var out []offer
	with := func(text string) {
		if ask := x.With(text); ask != nil {
			out = append(out, offer{x.Words + " " + view.Argument(text), "", x.Does, ask, x.Role})
		}
	}
	switch {
	case text == "" && (x.With == nil || !p.behind(x)):
		return []offer{{x.Words, x.Takes, x.Does, x.Ask, x.Role}}
	case text == "" && x.Names == nil:
		out = append(out, offer{x.Words, x.Takes, x.Does, x.Ask, x.Role})
	case text != "" && (x.Names == nil || slices.Contains(names, text)): // what is typed goes before what else could be meant
		with(text)
	}
	for _, name := range names {
		if name != text && strings.Contains(strings.ToLower(name), strings.ToLower(text)) {
			with(name)
		}
	}
	return out
}

// behind reports whether the words of a command are written, and what it takes is next.
func (p palette) behind(x view.Command) bool {
	return strings.HasSuffix(p.input.Value(), " ") && strings.EqualFold(strings.Join(p.words(), " "), x.Words)
}

// look has the node find names for what is typed.
func (p palette) look(c *view.Context) (palette, []view.Ask) {
	var now looked
	var find func(context.Context, *api.Client, string) ([]string, error)
	most := 0
	for _, x := range commands(c) {
		r, ok := read(x, p.words())
		if ok && r.words > most && (r.text != nil || p.behind(x)) {
			most, now, find = r.words, looked{x.Words, strings.Join(r.text, " ")}, x.Find
		}
	}
	if find == nil || now == p.looked {
		return p, nil
	}
	p.looked, p.names = now, nil
	return p, []view.Ask{view.Call{Name: "names", Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) { return find(ctx, c, now.text) }}}
}

// refusal says why nothing is offered.
func (p palette) refusal(c *view.Context) string {
	if _, err := view.Words(p.input.Value()); err != nil {
		return err.Error()
	}
	for _, x := range p.screens(c) {
		r, ok := read(x, p.words())
		switch {
		case !ok || !r.whole:
		case x.Role != "" && !c.Access.Role.Includes(x.Role):
			return x.Words + " needs the role " + string(x.Role) + "; yours is " + string(c.Access.Role)
		case x.Names != nil:
			return x.Words + ": there is no " + strings.Join(r.text, " ")
		}
	}
	if p.line.Refuse != nil {
		if why := p.line.Refuse(p.words()); why != "" {
			return why
		}
	}
	return "No command is like that."
}

func (p palette) write(text string) palette {
	p.input = p.input.Set(text + " ")
	p.chosen = ""
	return p
}

// at is the place of the chosen offer; -1: it is gone.
func (p palette) at(offers []offer) int {
	return slices.IndexFunc(offers, func(o offer) bool { return o.text == p.chosen })
}

// Update folds what comes, and holds on to what is offered first.
func (p palette) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	p, asks := p.update(c, m)
	if offers := p.offers(c); p.chosen == "" && len(offers) > 0 {
		p.chosen = offers[0].text
	}
	return p, asks
}

func (p palette) update(c *view.Context, m view.Msg) (palette, []view.Ask) {
	if a, ok := m.(view.Answer); ok {
		p.names, _ = a.Value.([]string)
		return p, nil
	}
	t, ok := m.(view.Typed)
	if !ok {
		return p, nil
	}
	offers := p.offers(c)
	at := p.at(offers)
	switch t.Key {
	case "esc":
		return p, []view.Ask{view.Close{}}
	case "up", "shift+tab":
		return p.choose(offers, at-1), nil
	case "down":
		return p.choose(offers, at+1), nil
	case "tab":
		if at < 0 {
			return p, nil
		}
		if there, _ := view.Words(offers[at].text); at+1 < len(offers) && slices.Equal(there, p.words()) {
			at++
		}
		p = p.write(offers[at].text)
	case "enter":
		if at < 0 {
			return p, nil
		}
		x := offers[at]
		switch {
		case x.ask != nil && x.role != "" && c.Lost != "": // what is typed stays
			return p, []view.Ask{view.Say{Text: x.text + ": " + notConnected + c.Lost, Bad: true}}
		case x.ask != nil:
			return p, []view.Ask{view.Close{}, x.ask}
		}
		p = p.write(x.text)
	default:
		p.input = p.input.Write(t)
		p.chosen = ""
	}
	return p.look(c)
}

func (p palette) choose(offers []offer, at int) palette {
	if len(offers) > 0 {
		p.chosen = offers[max(0, min(at, len(offers)-1))].text
	}
	return p
}

func (p palette) View(c *view.Context, w, h int) []string {
	offers := p.offers(c)
	at := p.at(offers)
	t := draw.Table{Columns: []draw.Column{{Title: "COMMAND"}, {Title: "DOES", Spare: 1, Least: 12}}, Sorted: -1}
	room := max(1, min(h-4, 12))
	first := max(0, min(at-room/2, len(offers)-room))
	for i := first; i < min(len(offers), first+room); i++ {
		x := offers[i]
		t.Rows = append(t.Rows, draw.Row{ID: x.text, Cells: []draw.Cell{draw.Text(strings.TrimSpace(x.text + " " + x.takes)), {Text: x.does, Style: draw.Dim}}})
		if i == at {
			t.Chosen = x.text
		}
	}
	lines := []string{draw.KeyCap.In(":") + p.input.Draw(w-1), ""}
	if len(offers) > 0 {
		lines = append(lines, t.Lines(w)...)
		if more := len(offers) - first - room; more > 0 {
			lines = append(lines, draw.Dim.In(fmt.Sprintf("▼ %d more", more)))
		}
		return draw.Crop(lines, w, h)
	}
	for _, l := range draw.Wrap(draw.Clean(p.refusal(c)), w) {
		lines = append(lines, draw.Warn.In(l))
	}
	return draw.Crop(append(lines, draw.Dim.In("An empty line lists all commands.")), w, h)
}
