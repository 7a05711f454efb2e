// Package voicemail has the screens of mailboxes and attendants, at a cluster or at a ring.
//
// It plays no sound: a message is saved as a WAV file, or where the UI may write no files
// fetched by a command that the screen shows.
//
// Nothing is deleted without a question that begins at Cancel, no file is replaced, and a PIN
// is never shown. While the source fails the last list stays, with the error.
package voicemail

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

const noSource = "this node has no voicemail"

// Screen is a mailbox (view.Screen).
type Screen struct {
	user string
	box  view.Reader[api.Mailbox]
	list view.List
}

// New returns the screen of a user's mailbox.
func New(user string) Screen {
	return Screen{user: user, list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "STATE"}, {Title: "FROM", Least: 16}, {Title: "RECEIVED", Spare: 1}, {Title: "AGE", Right: true, Spare: 2}, {Title: "LENGTH", Right: true},
	}}}
}

// Key opens a user's mailbox from another screen. It is off without a user.
func Key(c *view.Context, from view.Screen, user string) view.Key {
	k := view.Key{On: []string{"v"}, Help: "voicemail", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return from, []view.Ask{view.Open{Screen: New(user)}}
	}}
	if c.Voicemail == nil {
		k.Off = noSource
	} else if user == "" {
		k.Off = "no user is selected"
	}
	return k
}

// Title names the user.
func (s Screen) Title() string {
	return "voicemail of " + draw.Cut(draw.Clean(strings.TrimPrefix(s.user, "sip:")), 30)
}

// Command shows the same.
func (s Screen) Command() string { return "bellwether voicemail show " + view.Argument(s.user) }

// Typing reports whether the filter is being written.
func (s Screen) Typing() bool { return s.list.Typing() }

func exists(box api.Mailbox) bool { return box.Enabled || len(box.Messages) > 0 }

func length(m api.VoiceMessage) string {
	seconds := int(math.Round(m.Seconds))
	return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
}

func (s Screen) items(c *view.Context) (items []view.Item) {
	for _, m := range s.box.Value.Messages {
		state, age := draw.Cell{Text: "● new", Style: draw.Good}, c.Now.Sub(m.Received)
		if m.Heard {
			state = draw.Cell{Text: "heard", Style: draw.Dim}
		}
		items = append(items, view.Item{ID: m.ID, Order: []float64{0, 0, 0, age.Seconds(), m.Seconds}, Cells: []draw.Cell{
			state, draw.Text(m.From), draw.Text(m.Received.In(c.Now.Location()).Format(time.DateTime)), draw.Text(draw.Span(age)), draw.Text(length(m)),
		}})
	}
	return items
}

// Keys are those of the selected message, of the mailbox and of the list.
func (s Screen) Keys(c *view.Context) []view.Key {
	if !s.box.Read {
		return nil
	}
	box, items := s.box.Value, s.items(c)
	var message api.VoiceMessage
	chosen, unselected := s.list.Chosen(items), "no message is selected"
	if i := slices.IndexFunc(box.Messages, func(m api.VoiceMessage) bool { return m.ID == chosen }); i >= 0 {
		message, unselected = box.Messages[i], ""
	}
	key := func(on, help, off string, open func() view.Open) view.Key {
		return view.Key{On: []string{on}, Help: help, Hint: true, Role: api.Administrator, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{open()}
		}}
	}
	edit, missing := "PIN and ring time", ""
	if !box.Enabled {
		edit = "create mailbox"
	}
	if !exists(box) {
		missing = "the user has no mailbox"
	}
	change := key("e", edit, "", func() view.Open { return settings(c.Voicemail, box) })
	if _, id := api.CutSetAside(box.User); id != "" {
		change = key("e", "restore to a user", missing, func() view.Open { return restoreForm(c.Voicemail, box.User) })
	}
	remove := key("D", "remove mailbox", missing, func() view.Open { return removeMailbox(c.Voicemail, box) })
	remove.Hint = false
	return append([]view.Key{
		key("w", "save as WAV", unselected, func() view.Open { return save(c, box, message) }),
		key("d", "delete", unselected, func() view.Open { return deleteMessage(c, box, message) }),
		change, remove,
	}, s.list.Keys(items, c.Height-len(s.head(c.Width))-2, func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the mailbox each second, and moves in the list.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	source, user := c.Voicemail, s.user
	s.box, asks = s.box.Poll(c, m, func(ctx context.Context, _ *api.Client) (api.Mailbox, error) {
		if source == nil {
			return api.Mailbox{}, errors.New(noSource)
		}
		box, err := source.Mailbox(ctx, user)
		if e, ok := errors.AsType[*api.Error](err); ok && e.Message == api.NoVoicemailWorker { // the first mailbox adds them
			return api.Mailbox{User: user}, nil
		}
		return box, err
	})
	above := len(s.head(c.Width))
	s.list = s.list.Update(s.items(c), above+1, c.Height-above-2, m)
	return s, asks
}

// head is what stands above the messages.
func (s Screen) head(w int) []string {
	lines, box := s.box.State(w), s.box.Value
	if !s.box.Read {
		return lines
	}
	if !exists(box) {
		return append(lines, draw.Paragraph(draw.Normal, box.User+" has no mailbox, so callers cannot leave a message.", w)...)
	}
	greeting, used := "stock greeting", draw.Cell{Text: fmt.Sprintf(" %d of %d messages", len(box.Messages), box.MaxMessages), Style: draw.Good}
	if box.OwnGreeting {
		greeting = "own greeting"
	}
	if box.Full {
		used = draw.Cell{Text: used.Text + ", full", Style: draw.Bad}
	}
	note := ""
	if !box.SetAsideUntil.IsZero() {
		note = draw.Warn.In(State(api.MailboxSummary{SetAsideUntil: box.SetAsideUntil}, time.Local))
	} else if !box.HasPIN {
		note = draw.Warn.In("no PIN")
	}
	about := []string{
		used.Style.In(draw.Meter(float64(len(box.Messages))/float64(max(1, box.MaxMessages)), w/4)) + used.Text,
		fmt.Sprintf("answers after %d s, %s, keeps %d days", box.RingSeconds, greeting, box.RetentionDays),
	}
	for _, line := range append(Locks(box), Recipients(box)...) {
		about = append(about, draw.Clean(line))
	}
	return append(lines, draw.Panel(draw.Clean(owner(box.User, box.Name)), note, draw.Indent(about), w, len(about)+2)...)
}

// View draws the mailbox's settings above its messages.
func (s Screen) View(c *view.Context, w, h int) []string {
	lines, messages := s.head(w), s.box.Value.Messages
	if !exists(s.box.Value) {
		return draw.Crop(lines, w, h)
	}
	room, unheard := h-len(lines), 0
	list := s.list.View(s.items(c), w-2, room-2)
	if len(messages) == 0 {
		list = []string{draw.Dim.In(" No messages.")}
	}
	for _, m := range messages {
		if !m.Heard {
			unheard++
		}
	}
	return draw.Crop(append(lines, draw.Panel("Messages", fmt.Sprint(unheard, " new"), list, w, room)...), w, h)
}

// Tiled says that the screen draws its own panels.
func (Screen) Tiled() {}
