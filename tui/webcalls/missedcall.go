package webcalls

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

const markCall = "mark"

// MissedIDs returns the short ids of the newest open missed calls, for completion.
func MissedIDs(ctx context.Context, c *api.Client, _ string) (ids []string, err error) {
	page, err := c.MissedCalls(ctx, api.MissedCallQuery{})
	for _, m := range page.Calls {
		ids = append(ids, m.ShortID())
	}
	return ids, err
}

// MissedState says whether a call is done, and who said so when.
func MissedState(m api.MissedCall, stamp func(time.Time) string) string {
	switch {
	case m.Done:
		return "done, by " + m.MarkedBy + " at " + stamp(m.MarkedAt)
	case m.MarkedBy != "":
		return "open again, by " + m.MarkedBy + " at " + stamp(m.MarkedAt)
	}
	return "open"
}

// DescribeMissed returns all that is known of a call, the most important first. No label is a
// visitor's, and the values are not escaped yet.
func DescribeMissed(m api.MissedCall, stamp func(time.Time) string) (all []view.Property) {
	add := func(label string, lines ...string) {
		for _, line := range lines {
			if line != "" {
				all, label = append(all, view.Prop(label, line)), ""
			}
		}
	}
	var answers []string
	for _, f := range m.Fields {
		if !strings.EqualFold(f.Name, "number") || f.Value != m.Number {
			answers = append(answers, f.Name+": "+f.Value)
		}
	}
	add("From", m.Name)
	add("Number", m.Number)
	add("Message", strings.Split(m.Text, "\n")...)
	add("Subject", m.Subject)
	add("Form", answers...)
	add("Page", m.Page)
	add("Time", stamp(m.Time))
	if m.Cause != "" {
		label := "Call"
		if m.Chat {
			label = "Chat"
		}
		add(label, strings.TrimSuffix(fmt.Sprintf("%s after %.0f s: %s", m.Cause, m.Waited, m.Reason), ": "))
	}
	add("Group", m.Group)
	add("Agent", m.Agent)
	add("Address", m.Address)
	add("State", MissedState(m, stamp))
	add("Call-ID", m.CallID)
	add("ID", m.ID)
	return all
}

func missedLines(c *view.Context, m api.MissedCall, w int) []string {
	return view.Properties(w, DescribeMissed(m, func(t time.Time) string { return t.In(c.Now.Location()).Format(time.DateTime) })...)
}

// MarkMissed opens the dialog that marks the calls with the ids in a text as done.
func MarkMissed(ids string) view.Ask {
	return dialog(form.Spec{
		Title: "mark as done", Verb: "mark", Changes: api.Operator, Note: "These missed calls leave the list of open ones: " + draw.Clean(ids),
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			_, err := c.MarkMissedCalls(ctx, api.MissedCallMark{IDs: strings.Fields(ids)})
			return "marked as done", err
		},
	})
}

// markKey marks a call as done, or as open again. It asks nothing, since it undoes itself.
func markKey(s view.Screen, m api.MissedCall) view.Key {
	help, result := "done", " is done"
	if m.Done {
		help, result = "open again", " is open again"
	}
	mark := view.Call{Name: markCall, Changes: api.Operator, Within: 30 * time.Second, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		_, err := c.MarkMissedCalls(ctx, api.MissedCallMark{IDs: []string{m.ID}, Undo: m.Done})
		return "the call of " + draw.Cut(draw.Clean(cmp.Or(m.Name, m.Number, "the visitor")), 30) + result, err
	}}
	return view.Key{On: []string{"d"}, Help: help, Hint: true, Role: api.Operator, Off: unless(m.ID != "", "no call is selected"),
		Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{mark} }}
}

// afterMark turns the answer to markKey into a line for the operator, and a reason to poll.
func afterMark(m view.Msg) (view.Msg, []view.Ask) {
	a, ok := m.(view.Answer)
	if !ok || a.Name != markCall {
		return m, nil
	}
	if a.Err != nil {
		return view.Tick{}, []view.Ask{view.Say{Text: a.Err.Error(), Bad: true}}
	}
	return view.Tick{}, []view.Ask{view.Say{Text: fmt.Sprint(a.Value)}}
}

// missedCall is the screen of one missed call, with its whole message.
type missedCall struct {
	id     string
	call   view.Reader[api.MissedCall]
	scroll view.Scroll
}

// ShowMissed opens the missed call with an id.
func ShowMissed(id string) view.Ask { return view.Open{Screen: missedCall{id: id}} }

func (missedCall) Title() string { return "missed call" }

func (s missedCall) Command() string { return "bellwether webcall missed show " + view.Argument(s.id) }

func (s missedCall) lines(c *view.Context, w int) []string {
	if !s.call.Read {
		return s.call.State(w)
	}
	return append(s.call.State(w), missedLines(c, s.call.Value, w)...)
}

func (s missedCall) Keys(c *view.Context) []view.Key {
	return append([]view.Key{markKey(s, s.call.Value)}, s.scroll.Keys(len(s.lines(c, c.Width)), c.Height, func(to view.Scroll) view.Screen {
		next := s
		next.scroll = to
		return next
	})...)
}

func (s missedCall) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if wheel, ok := m.(view.Wheel); ok {
		s.scroll = s.scroll.Move(wheel.Lines, len(s.lines(c, c.Width)), c.Height)
	}
	m, said := afterMark(m)
	var asks []view.Ask
	s.call, asks = s.call.Poll(c, m, func(ctx context.Context, c *api.Client) (api.MissedCall, error) { return c.MissedCall(ctx, s.id) })
	return s, append(asks, said...)
}

func (s missedCall) View(c *view.Context, w, h int) []string {
	return s.scroll.View(s.lines(c, w), w, h)
}
