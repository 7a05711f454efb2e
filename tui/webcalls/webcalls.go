// Package webcalls is the screen of web calls: the proxies with the balancer's counts,
// the calls, the queue, the agents, and the agent groups, which can be edited there.
//
// The screen polls the node each second and leaves the limits of a group to the node.
// What a visitor typed is escaped before it is drawn. When a poll fails, the last
// answer stays on the screen with its age.
package webcalls

import (
	"context"
	"errors"
	"fmt"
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
	opening bool // the data is from an earlier visit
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

// Tiled says that the screen draws its own panels.
func (Screen) Tiled() {}

// Typing reports whether the filter is being written.
func (s Screen) Typing() bool { return s.lists[s.section].Typing() }

// Legend explains the columns.
func (Screen) Legend() []view.Term {
	return []view.Term{
		{Title: "CONNECTIONS", Means: "calls of any state at a proxy: the load by which the balancer picks a proxy"},
		{Title: "REDIRECTED", Means: "calls that the balancer sent to the proxy; like all counters, 0 after a failover"},
		{Title: "REFUSED", Means: "calls refused before they started, for their origin, their token or a limit"},
		{Title: "RESUMED", Means: "calls that a page resumed after a reload, a network change or a failover"},
		{Title: "LOSS, JITTER", Means: "of a call's worse direction; for a proxy, the mean of its established calls"},
		{Title: "MOS", Means: "estimated mean opinion score, 1 to 4.5: good from 4.0, poor below 3.1"},
		{Title: "detached", Means: "the visitor's page is gone and may resume the call"},
		{Title: "PRESENCE", Means: "what the presence server reports of an agent; - where no group subscribes"},
		{Title: "VISITORS SEE", Means: "available; busy: they would queue; away: no agent would get the call; closed: outside the hours"},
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
		{On: []string{"c"}, Help: "check", Hint: s.section == proxies || s.section == agents, Role: api.Administrator, Do: open(Check)},
		{On: []string{"a"}, Help: "add group", Hint: s.section == groups || len(s.data.groups) == 0, Role: api.Administrator,
			Do: func() (view.Screen, []view.Ask) { return s.show(c, groups), []view.Ask{addGroup()} }},
		s.missedKey(),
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
				Do: open(func() view.Ask { return hangUp(id, s.summary(id)) })},
			banKey(s, id, s.summary(id)))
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
	return append(keys, s.lists[s.section].Keys(items, s.layout(c, c.Width, c.Height).rows(), func(l view.List) view.Screen {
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
		s.opening = !m.Again
		s.polling, asks = true, []view.Ask{view.Call{Name: pollCall, Do: poll}}
	case view.Tick:
		if !s.polling && c.Lost == "" {
			s.polling, asks = true, []view.Ask{view.Call{Name: pollCall, Do: poll}}
		}
	case view.Answer:
		s.polling, s.err = false, m.Err
		if data, ok := m.Value.(snapshot); ok && m.Err == nil {
			s.data, s.at = data, c.Now
			if s.opening {
				s = s.show(c, s.section)
			}
			s.opening = false
		}
	}
	l := s.layout(c, c.Width, c.Height)
	bar := len(l.above) + 1 // the first line in the list's panel
	if click, ok := m.(view.Click); ok {
		if click.X >= l.listW {
			return s, nil
		}
		for i, label := range s.labels(l.listW - 3) {
			if click.X -= draw.Width(label); click.Y == bar && click.X < 2 {
				return s.show(c, section(i)), nil
			}
		}
	}
	s.lists[s.section] = s.lists[s.section].Update(s.items(c, s.section), bar+1, l.rows(), m)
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
		return draw.Paragraph(draw.Bad, "Cannot load: "+s.err.Error(), w)
	case s.err != nil:
		return draw.Paragraph(draw.Warn, draw.Span(c.Now.Sub(s.at))+" old: "+s.err.Error(), w)
	case s.at.IsZero():
		return []string{draw.Dim.In("loading ...")}
	case s.data.Silent == 1:
		return draw.Paragraph(draw.Warn, "1 proxy did not answer: its calls are missing.", w)
	case s.data.Silent > 1:
		return draw.Paragraph(draw.Warn, fmt.Sprintf("%d proxies did not answer: their calls are missing.", s.data.Silent), w)
	case len(s.data.Proxies) == 0:
		return append(draw.Paragraph(draw.Warn, "The cluster has no webcall worker. Add one in a shell:", w),
			draw.Paragraph(draw.Normal, "bellwether worker add w1 --kind webcall --node NODE", w)...)
	}
	for _, p := range s.data.Proxies {
		if registration(p).Style == draw.Bad {
			return draw.Paragraph(draw.Warn, "Proxy "+p.Worker+" is not registered: "+p.Registration, w)
		}
		if p.Webhook.Late() {
			return draw.Paragraph(draw.Warn, "The webhook of proxy "+p.Worker+" is "+p.Webhook.State(), w)
		}
		if p.Mail.Error != "" {
			return draw.Paragraph(draw.Warn, draw.Clean("The e-mail of proxy "+p.Worker+" is "+p.Mail.State()), w)
		}
		if p.RefusedOrigin != "" {
			return draw.Paragraph(draw.Warn, draw.Clean(s.data.OriginRefusal()), w)
		}
	}
	if p, ok := first(s.data.Proxies, func(p api.WebProxy) bool { return p.NoMessages != "" }); ok {
		return draw.Paragraph(draw.Warn, "Proxy "+p.Worker+" takes no messages: "+p.NoMessages, w)
	}
	return nil
}

func (s Screen) emptyText(c *view.Context) string {
	switch {
	case s.section == proxies:
		return "No proxies."
	case len(s.data.groups) == 0 && c.Access.Role.Includes(api.Administrator):
		return "There is no agent group, so visitors cannot call. Press a to add a group."
	case len(s.data.groups) == 0:
		return "There is no agent group, so visitors cannot call."
	case s.section == queue:
		return "The queue is empty."
	case s.section == agents:
		return "No proxy reports the agents."
	}
	return "No web calls in progress."
}
