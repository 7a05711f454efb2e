package ring

import (
	"cmp"
	"context"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/form"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
)

// Request is a message to a Screen: look a user up, or show the plan or the form for a PN, by default
// for the one that answers.
type Request struct{ Action, Target string }

// mailbox is the action of a prompt that opens a user's mailbox.
const mailbox = "mailbox"

// Screen is the ring's page (view.Screen).
type Screen struct {
	ring    view.Reader[model]
	list    view.List
	since   time.Time // of the first answer
	events  []event
	pending Request // waits for the next answer

	prompt string // the action for which a user is being typed
	input  view.Input
	user   string // that is looked up
	lookup view.Reader[api.RingUser]
}

// New returns the page.
func New() Screen { return Screen{list: view.List{Sort: -1}} }

// Title is its name.
func (Screen) Title() string { return "ring" }

// Command shows the same.
func (s Screen) Command() string {
	if s.user != "" {
		return "bellwether pn lookup " + view.Argument(s.user)
	}
	return "bellwether pn list"
}

// Tiled says that the screen draws its own panels.
func (Screen) Tiled() {}

// Typing reports whether a user or the filter is being typed.
func (s Screen) Typing() bool { return s.prompt != "" || s.list.Typing() }

// Legend explains the picture and the columns.
func (Screen) Legend() []view.Term {
	return []view.Term{
		{Title: "circle", Means: "the keys, clockwise from the top, in the colour or letter of the PN that owns most of each part."},
		{Title: "arc", Means: "a range of keys. Each user has a key, and a super node owns the users in its many short arcs."},
		{Title: "outer dots", Means: "the arcs of the selected PN; shown only with colours."},
		{Title: "fingers", Means: "a super node's shortcuts to PNs further round the circle, which keep a lookup to a few hops. Enter lists them."},
		{Title: "● ○ ✗", Means: "a super node, an ordinary node, a PN that is down. Their places within the circle have no meaning."},
		{Title: "◆", Means: "the key of the user that is looked up. The lines are the hops to its owner."},
		{Title: "via, no route", Means: "pairs of PNs without a direct link: the PN that forwards between them, or none. The circle has their lines."},
		{Title: "STATE", Means: "up, down, or detached: an ordinary node without a super node."},
		{Title: "USERS", Means: "users that the PN owns."},
		{Title: "REPLICAS", Means: "users that the PN replicates for other PNs."},
		{Title: "SHARE", Means: "the PN's share of the key space."},
		{Title: "CDRS", Means: "call records queued on the PN's disk for the cluster."},
		{Title: "Arcs", Means: "the circle unrolled: how much of each part a super node owns."},
	}
}

func (s Screen) chosen() (api.PN, bool) {
	return find(s.ring.Value.Ring, s.table().Chosen(s.items(0)))
}

// Keys are those of the selected PN and of the list.
func (s Screen) Keys(c *view.Context) []view.Key {
	if s.absent() {
		return nil
	}
	pn, ok := s.chosen()
	unselected, noTables := "", ""
	if !ok {
		unselected = "no PN is selected"
	}
	if !isSuper(pn) {
		noTables = "only a super node that is up has fingers"
	}
	plan := func(on, action string) view.Key {
		k := view.Key{On: []string{on}, Help: action, Hint: true, Role: api.Administrator, Off: unselected}
		k.Do = func() (view.Screen, []view.Ask) { return s, s.plan(c, Request{action, pn.Address}) }
		if _, err := s.planOf(Request{action, pn.Address}); ok && err != nil {
			k.Off = err.Error()
		}
		return k
	}
	prompt := func(action string) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) {
			s.prompt, s.input = action, view.Field(s.user).Mark(true)
			return s, nil
		}
	}
	unread := ""
	if !s.ring.Read {
		unread = "the ring has not loaded yet"
	}
	messages, mailboxes := voicemail.Key(c, s, s.user), voicemail.ListKey(c, s)
	if s.user == "" && c.Voicemail != nil {
		messages.Off, messages.Do = unread, prompt(mailbox)
	}
	if !c.NoCluster { // c.Voicemail has the cluster's mailboxes
		messages.Off = "the ring's mailboxes are in bellwether pn tui, at a PN"
		mailboxes.Off = messages.Off
	}
	keys := []view.Key{
		{On: []string{"enter"}, Help: "fingers", Hint: true, Off: cmp.Or(unselected, noTables), Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: newTables(s.ring.Value, pn.Address)}}
		}},
		{On: []string{"f"}, Help: "find user", Hint: true, Off: unread, Do: prompt(Lookup)},
		{On: []string{"e"}, Help: "edit", Hint: true, Role: api.Administrator, Off: unselected, Do: func() (view.Screen, []view.Ask) { return s, s.edit(c, pn.Address) }},
		plan("L", Leave), plan("P", Promote), messages, mailboxes,
	}
	if filter, _ := s.list.Filter(); s.user != "" && filter == "" {
		keys = append(keys, view.Key{On: []string{"esc"}, Help: "end lookup", Hint: true, Do: func() (view.Screen, []view.Ask) {
			s.user = ""
			return s, nil
		}})
	}
	return append(keys, s.table().Keys(s.items(0), s.layout(c, c.Width, c.Height).table-2, func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the ring, and the user that is looked up, each second.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case Request:
		if m.Action == Lookup {
			return s.find(c, m.Target)
		}
		s.pending = m
		return s, nil
	case view.Typed:
		if s.prompt != "" {
			return s.typed(c, m)
		}
	case view.Click:
		if m.X < s.layout(c, c.Width, c.Height).left {
			return s, nil
		}
	}
	var asks, more []view.Ask
	source, before := c.Ring, s.ring
	s.ring, asks = s.ring.Poll(c, m, func(ctx context.Context, _ *api.Client) (model, error) {
		return readModel(ctx, source, before.Value.slots)
	})
	if a, ok := m.(view.Answer); ok && s.ring.Reads(a) {
		if before.Read {
			s.events = addEvents(s.events, before.Value.Ring, s.ring.Value.Ring, c.Now)
		} else {
			s.since = c.Now
		}
		if s.pending.Action != "" {
			asks, s.pending = s.plan(c, s.pending), Request{}
		}
	}
	if s.user != "" {
		s, more = s.pollLookup(c, m)
	}
	l := s.layout(c, c.Width, c.Height)
	s.list = s.table().Update(s.items(0), l.top+1, l.table-2, m)
	return s, append(asks, more...)
}

func (s Screen) typed(c *view.Context, t view.Typed) (view.Screen, []view.Ask) {
	var typing bool
	if s.input, typing = s.input.Search(t); typing {
		return s, nil
	}
	action, user := s.prompt, strings.TrimSpace(s.input.Value())
	switch s.prompt = ""; {
	case user == "":
		return s, nil
	case action == mailbox:
		return s, []view.Ask{view.Open{Screen: voicemail.New(user)}}
	}
	return s.find(c, user)
}

func (s Screen) find(c *view.Context, user string) (view.Screen, []view.Ask) {
	if c.Ring == nil {
		return s, nil
	}
	s.user, s.lookup = user, view.Reader[api.RingUser]{Name: Lookup}
	return s.pollLookup(c, view.Opened{})
}

func (s Screen) pollLookup(c *view.Context, m view.Msg) (_ Screen, asks []view.Ask) {
	source, user := c.Ring, s.user
	s.lookup, asks = s.lookup.Poll(c, m, func(ctx context.Context, _ *api.Client) (api.RingUser, error) { return source.LookupUser(ctx, user) })
	return s, asks
}

func (s Screen) planOf(r Request) (Plan, error) {
	if s.ring.Err != nil {
		return Plan{}, s.ring.Err
	}
	return planOf(s.ring.Value.Ring, r.Action, r.Target)
}

// plan opens the dialog of a request, or says why there is none.
func (s Screen) plan(c *view.Context, r Request) []view.Ask {
	if r.Action == Set {
		return s.edit(c, r.Target)
	}
	plan, err := s.planOf(r)
	if err != nil {
		return []view.Ask{view.Say{Text: r.Action + ": " + err.Error(), Bad: true}}
	}
	return []view.Ask{view.Open{Screen: newDialog(c.Ring, plan), Modal: true}}
}

func (s Screen) edit(c *view.Context, pn string) []view.Ask {
	p, err := Find(s.ring.Value.Ring, pn)
	if err != nil {
		return []view.Ask{view.Say{Text: Set + ": " + err.Error(), Bad: true}}
	}
	return []view.Ask{view.Open{Screen: form.New(settingsForm(c.Ring, p)), Modal: true}}
}
