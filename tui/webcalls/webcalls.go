// Package webcalls is the screen of web calls: the proxies with the balancer's counts,
// the calls, the queue, the agents, and the agent groups, which can be edited there.
//
// The screen polls the node each second and leaves the limits of a group to the node.
// What a visitor typed is escaped before it is drawn. When a poll fails, the last
// answer stays on the screen with its age.
package webcalls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// section is one of the lists, of which the screen shows one at a time.
type section int

const (
	calls section = iota
	queue
	agents
	groups
	proxies
	sections // their number
)

var sectionNames = [sections]string{"calls", "queue", "agents", "groups", "proxies"}

const pollCall = "poll"

// snapshot is the answer to one poll.
type snapshot struct {
	api.WebCallStatus
	groups []api.AgentGroup
}

// Screen is the screen of web calls (view.Screen).
type Screen struct {
	ladder  func(api.TraceQuery) view.Ask
	section section
	lists   [sections]view.List

	data    snapshot
	at      time.Time // of data; zero before the first answer
	err     error     // of the last poll
	polling bool
}

// New returns the screen, at the calls. ladder opens the SIP messages of a call.
func New(ladder func(api.TraceQuery) view.Ask) Screen {
	s := Screen{ladder: ladder}
	for i := range s.lists {
		s.lists[i] = view.List{Sort: -1, Columns: columns[i]}
	}
	return s
}

// AtGroups returns the screen at the agent groups.
func (s Screen) AtGroups() Screen {
	s.section = groups
	return s
}

// Title is the screen's name.
func (Screen) Title() string { return "web calls" }

// Command is the command that shows the same.
func (s Screen) Command() string {
	if s.section == groups {
		return "bellwether webcall group list"
	}
	return "bellwether webcall status"
}

// Typing reports whether the filter is being written.
func (s Screen) Typing() bool { return s.lists[s.section].Typing() }

// Legend explains the columns.
func (Screen) Legend() []view.Term {
	return []view.Term{
		{Title: "CONNECTIONS", Means: "calls of any state at a proxy: the load by which the balancer picks a proxy"},
		{Title: "REDIRECTED", Means: "calls that the balancer sent to the proxy; like all counters, 0 after a failover"},
		{Title: "REFUSED", Means: "calls refused before they started, for their origin, their token or a limit"},
		{Title: "RESUMED", Means: "calls that a page took up again after a reload, a network change or a failover"},
		{Title: "LOSS, JITTER", Means: "of a call's worse direction; for a proxy, the mean of its established calls"},
		{Title: "MOS", Means: "estimated mean opinion score, 1 to 4.5: good from 4.0, poor below 3.1"},
		{Title: "detached", Means: "the visitor's page is gone and may resume the call"},
		{Title: "PRESENCE", Means: "what the presence server reports of an agent; - where no group subscribes"},
		{Title: "DIRECT", Means: "a page may call one agent of the group by URI"},
	}
}

// Keys switch the list, edit groups and move in the list.
func (s Screen) Keys(c *view.Context) []view.Key {
	items := s.items(c, s.section)
	id := s.lists[s.section].Chosen(items)
	open := func(ask func() view.Ask) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return s, []view.Ask{ask()} }
	}
	turn := func(by section) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return s.show(c, (s.section+by)%sections), nil }
	}
	keys := []view.Key{
		{On: []string{"right", "l"}, Help: "next list", Hint: true, Do: turn(1)},
		{On: []string{"left", "h"}, Help: "previous list", Do: turn(sections - 1)},
		{On: []string{"a"}, Help: "add a group", Hint: s.section == groups || len(s.data.groups) == 0, Role: api.Administrator,
			Do: func() (view.Screen, []view.Ask) { return s.show(c, groups), []view.Ask{addGroup()} }},
	}
	switch s.section {
	case calls, queue:
		off := ""
		if id == "" {
			off = "no call is selected"
		}
		keys = append(keys,
			view.Key{On: []string{"enter"}, Help: "ladder", Hint: true, Off: off,
				Do: open(func() view.Ask { return s.ladder(api.TraceQuery{CallID: id}) })},
			view.Key{On: []string{"d"}, Help: "hang up", Hint: true, Off: off, Role: api.Operator,
				Do: open(func() view.Ask { return hangUp(id, s.details(c)) })})
	case groups:
		g, ok := s.group(id)
		off := ""
		if !ok {
			off = "no group is selected"
		}
		keys = append(keys,
			view.Key{On: []string{"e", "enter"}, Help: "edit", Hint: true, Off: off, Role: api.Administrator,
				Do: open(func() view.Ask { return editGroup(g) })},
			view.Key{On: []string{"d"}, Help: "remove", Hint: true, Off: off, Role: api.Administrator,
				Do: open(func() view.Ask { return RemoveGroup(g.Name) })})
	}
	_, height, _ := s.layout(c, c.Width, c.Height)
	return append(keys, s.lists[s.section].Keys(items, height, func(l view.List) view.Screen {
		next := s
		next.lists[s.section] = l
		return next
	})...)
}

// HangUp opens the dialog that ends a web call.
func HangUp(callID string) view.Ask { return hangUp(callID, callID) }

func hangUp(callID, description string) view.Ask {
	return dialog(form.Spec{
		Title: "end a web call", Verb: "hang up", Changes: api.Operator,
		Note: "This call ends for the visitor and the agent: " + draw.Clean(description),
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			ended, err := c.EndWebCall(ctx, callID)
			if err == nil && len(ended.Calls) == 0 {
				err = errors.New("no proxy that answered has the call")
			}
			return "the call is ended", err
		},
	})
}

// show switches to a list. Its first row is selected if the selected one has gone.
func (s Screen) show(c *view.Context, to section) Screen {
	s.section = to
	s.lists[to] = s.lists[to].Update(s.items(c, to), 0, c.Height, view.Opened{})
	return s
}

func (s Screen) group(name string) (api.AgentGroup, bool) {
	for _, g := range s.data.groups {
		if g.Name == name {
			return g, true
		}
	}
	return api.AgentGroup{}, false
}

// Update polls the node, and passes the mouse and the filter's text to the list.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	switch m := m.(type) {
	case view.Opened: // an earlier poll may have been cancelled
		s.polling, asks = true, []view.Ask{view.Call{Name: pollCall, Do: poll}}
	case view.Tick:
		if !s.polling && c.Lost == "" {
			s.polling, asks = true, []view.Ask{view.Call{Name: pollCall, Do: poll}}
		}
	case view.Answer:
		s.polling, s.err = false, m.Err
		if data, ok := m.Value.(snapshot); ok && m.Err == nil {
			s.data, s.at = data, c.Now
		}
	}
	above, height, _ := s.layout(c, c.Width, c.Height)
	if click, ok := m.(view.Click); ok && click.Y == len(above)-1 {
		for i, label := range s.labels(c.Width) {
			if click.X -= draw.Width(label); click.X < 0 {
				return s.show(c, section(i)), nil
			}
		}
	}
	s.lists[s.section] = s.lists[s.section].Update(s.items(c, s.section), len(above), height, m)
	return s, asks
}

func poll(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
	status, err := c.WebCalls(ctx)
	if err != nil {
		return nil, err
	}
	all, err := c.AgentGroups(ctx)
	return snapshot{status, all}, err
}

// View draws the balancer's counts, the names of the lists and the current list.
func (s Screen) View(c *view.Context, w, h int) []string {
	lines, height, below := s.layout(c, w, h)
	switch items := s.items(c, s.section); {
	case s.at.IsZero():
	case len(items) == 0 && !s.Typing():
		lines = append(lines, paragraph(draw.Dim, s.emptyText(c), w)...)
	default:
		lines = append(lines, s.lists[s.section].View(items, w, height)...)
	}
	return draw.Crop(append(lines, below...), w, h)
}

// layout returns the lines above the list, the list's height, and the lines below.
func (s Screen) layout(c *view.Context, w, h int) (above []string, height int, below []string) {
	above = append(draw.Crop(s.notices(c, w), w, h/4), s.balancer(w, h/3)...)
	if len(above) > 0 {
		above = append(above, "")
	}
	bar := ""
	for i, label := range s.labels(w) {
		if section(i) == s.section {
			label = draw.Title.In(label)
		}
		bar += label
	}
	above = append(above, bar)
	if text, room := s.details(c), h/4; text != "" && room > 1 {
		below = append([]string{""}, paragraph(draw.Dim, text, w)...)
		if len(below) > room {
			below = below[:room]
			below[room-1] = draw.Cut(below[room-1]+" …", w)
		}
	}
	return above, h - len(above) - len(below), below
}

// details is what the table cuts or leaves out of the selected row; "": nothing.
func (s Screen) details(c *view.Context) string {
	id := s.lists[s.section].Chosen(s.items(c, s.section))
	switch s.section {
	case calls, queue:
		if i := slices.IndexFunc(s.data.Calls, func(call api.WebCall) bool { return call.CallID == id }); i >= 0 {
			call := s.data.Calls[i]
			text := call.From + " → " + cmp.Or(call.Agent, call.Group) + " via " + call.Worker
			if call.Subject != "" {
				text += ": " + call.Subject
			}
			return text
		}
	case groups:
		if g, ok := s.group(id); ok {
			return g.Name + ": " + strings.Join(g.Agents, " ")
		}
	case proxies:
		for _, p := range s.data.Proxies {
			if p.Worker == id && registration(p).Style == draw.Bad {
				return p.Worker + " is not registered: " + p.Registration
			}
		}
	}
	return ""
}

// labels name the lists, with their lengths where there is room. The current list is
// in brackets, for terminals without colours.
func (s Screen) labels(w int) []string {
	queued := 0
	for _, call := range s.data.Calls {
		if call.State == stateQueued {
			queued++
		}
	}
	counts := [sections]int{len(s.data.Calls) - queued, queued, len(s.data.Agents), len(s.data.groups), len(s.data.Proxies)}
	build := func(counted bool) []string {
		labels := make([]string, sections)
		for i, name := range sectionNames {
			if counted {
				name = fmt.Sprintf("%s %d", name, counts[i])
			}
			if labels[i] = " " + name + " "; section(i) == s.section {
				labels[i] = "[" + name + "]"
			}
		}
		return labels
	}
	labels := build(true)
	if s.at.IsZero() || draw.Width(strings.Join(labels, "")) > w {
		return build(false)
	}
	return labels
}

// notices say what is missing or out of date.
func (s Screen) notices(c *view.Context, w int) []string {
	switch {
	case s.err != nil && s.at.IsZero():
		return paragraph(draw.Bad, "Web calls could not be read: "+s.err.Error(), w)
	case s.err != nil:
		return paragraph(draw.Warn, draw.Span(c.Now.Sub(s.at))+" old: "+s.err.Error(), w)
	case s.at.IsZero():
		return []string{draw.Dim.In("loading ...")}
	case s.data.Silent == 1:
		return paragraph(draw.Warn, "1 proxy did not answer: its calls are missing.", w)
	case s.data.Silent > 1:
		return paragraph(draw.Warn, fmt.Sprintf("%d proxies did not answer: their calls are missing.", s.data.Silent), w)
	case len(s.data.Proxies) == 0:
		return append(paragraph(draw.Warn, "The cluster has no webcall worker. Add one in a shell:", w),
			paragraph(draw.Normal, "bellwether worker add w1 --kind webcall --node NODE", w)...)
	}
	for _, p := range s.data.Proxies {
		if registration(p).Style == draw.Bad {
			return paragraph(draw.Warn, "Proxy "+p.Worker+" is not registered: "+p.Registration, w)
		}
	}
	return nil
}

func (s Screen) emptyText(c *view.Context) string {
	switch {
	case s.section == proxies:
		return "There is no proxy to show."
	case len(s.data.groups) == 0 && c.Access.Role.Includes(api.Administrator):
		return "There is no agent group, so visitors cannot call. Press a to add a group."
	case len(s.data.groups) == 0:
		return "There is no agent group, so visitors cannot call."
	case s.section == queue:
		return "Nobody is waiting."
	case s.section == agents:
		return "No proxy reports the agents."
	}
	return "There are no web calls now."
}

// paragraph escapes and wraps text.
func paragraph(style draw.Style, text string, w int) []string {
	lines := draw.Wrap(draw.Clean(text), w)
	for i, line := range lines {
		lines[i] = style.In(line)
	}
	return lines
}
