package app

import (
	"context"
	"errors"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	"bellwether/tui/plans"
	"bellwether/tui/view"
)

// answerIn is how long a call may take by default.
const answerIn = 5 * time.Second

// calls are the questions to the node that are under way.
type calls struct {
	ctx    context.Context
	client *api.Client
	under  map[callKey]*call // used by the model's goroutine only
	sent   int               // changes so far
}

// callKey names a call: one question of a name at a time for each screen, and any number
// of changes.
type callKey struct {
	layer  int
	name   string
	change int // its number; 0: it is a question
}

// call is one that is under way.
type call struct {
	view.Call
	key callKey
	end context.CancelFunc
	// left is the screen that asked for a change, as it was when it went away.
	left view.Screen
}

// answerMsg is a step of a call; rest holds the further ones.
type answerMsg struct {
	layer int
	of    *call
	view.Answer
	rest <-chan answerMsg
}

func newCalls(ctx context.Context, c *api.Client) *calls {
	return &calls{ctx: ctx, client: c, under: map[callKey]*call{}}
}

// add notes a call. A question ends the one that it takes the place of; a change ends
// nothing, and nothing ends it.
func (q *calls) add(layer int, a view.Call, end context.CancelFunc) *call {
	key := callKey{layer: layer, name: a.Name}
	if a.Changes != "" {
		q.sent++
		key.change = q.sent
	}
	if old := q.under[key]; old != nil {
		old.end()
	}
	q.under[key] = &call{Call: a, key: key, end: end}
	return q.under[key]
}

// changing reports whether something is being changed.
func (q *calls) changing() bool {
	for k := range q.under {
		if k.change > 0 {
			return true
		}
	}
	return false
}

// takes reports whether somebody still waits for an answer: one of a call that was
// ended may have been on its way already.
func (q *calls) takes(a answerMsg) bool {
	if q.under[a.of.key] != a.of {
		return false
	}
	if !a.More {
		delete(q.under, a.of.key)
	}
	return true
}

// refused is a call that is answered without the node.
func refused(a view.Call, why string) view.Call {
	a.Do = func(context.Context, *api.Client, func(any)) (any, error) {
		return nil, api.Errorf(api.Unavailable, "%s", why)
	}
	return a
}

// begin starts a call and returns the command that waits for its first answer.
func (q *calls) begin(layer int, a view.Call) tea.Cmd {
	within := a.Within
	if within == 0 {
		within = answerIn
	}
	ctx, cancel := context.WithTimeout(q.ctx, within)
	of := q.add(layer, a, cancel)
	steps := make(chan answerMsg, 16)
	return func() tea.Msg {
		go func() {
			defer cancel()
			defer close(steps)
			send := func(v any, err error, more bool) {
				select {
				case steps <- answerMsg{layer, of, view.Answer{Name: a.Name, Value: v, Err: err, More: more}, steps}:
				case <-ctx.Done():
				}
			}
			v, err := attempt(ctx, q.client, a, func(v any) { send(v, nil, true) })
			if ctx.Err() == context.Canceled {
				return // nobody waits for it
			}
			if ctx.Err() != nil && err != nil {
				err = api.Errorf(api.Unreachable, "the node did not answer within %v", within)
			}
			if a.Changes != "" {
				err = doubtful(err)
			}
			select {
			case steps <- answerMsg{layer, of, view.Answer{Name: a.Name, Value: v, Err: err}, nil}:
			case <-q.ctx.Done():
			}
		}()
		return await(steps)()
	}
}

// doubtful is the error of a change, with what to do where the node may have made it: it
// was sent, and no answer came.
func doubtful(err error) error {
	var e *api.Error
	if errors.As(err, &e) && e.Code == api.Unreachable {
		return e.Advise("the outcome is unknown: check the events before you try again")
	}
	return err
}

// attempt makes a call. A fault in it is an error of this call: the process may be a
// node, which serves others.
func attempt(ctx context.Context, c *api.Client, a view.Call, tell func(any)) (v any, err error) {
	defer func() {
		if fault := recover(); fault != nil {
			v, err = nil, api.Errorf(api.Internal, "internal error: %v", fault).Advise("report it, with what you did")
		}
	}()
	return a.Do(ctx, c, tell)
}

func await(steps <-chan answerMsg) tea.Cmd {
	return func() tea.Msg {
		if a, ok := <-steps; ok {
			return a
		}
		return nil
	}
}

// answered gives an answer to the screen that asked.
func (m *Model) answered(a answerMsg) tea.Cmd {
	var more tea.Cmd
	if a.rest != nil {
		more = await(a.rest)
	}
	if !m.calls.takes(a) {
		return more
	}
	if say, ok := a.Value.(view.Say); ok {
		m.say(say.Text, say.Bad)
	} else if i := m.find(a.layer); i >= 0 {
		more = tea.Batch(more, m.tell(i, a.Answer))
	} else if a.of.left != nil {
		m.late(a)
	}
	if m.ending && !m.calls.changing() {
		m.ending = false
		if a.Err == nil && !m.unread { // else it has to be read
			return tea.Quit
		}
	}
	return more
}

// late says what became of a change whose screen is gone: what that would have said or,
// where it would have shown what went wrong, that.
func (m *Model) late(a answerMsg) {
	c := m.context(layer{})
	next, asks := a.of.left.Update(&c, a.Answer)
	a.of.left = next
	for _, x := range asks {
		if said, ok := x.(view.Say); ok {
			m.say(said.Text, said.Bad)
			return
		}
	}
	if a.Err != nil {
		m.say(next.Title()+": "+a.Err.Error(), true)
	}
}

// quit ends the program, but waits for what is being changed: it would be broken off,
// and nobody told. Pressed again it ends at once.
func (m *Model) quit() tea.Cmd {
	if m.ending || !m.calls.changing() {
		return tea.Quit
	}
	m.ending = true
	m.say("a change is in progress: quitting when the node has answered; q or ctrl+c quits now", false)
	return nil
}

// do carries out what a screen asks for.
func (m *Model) do(id int, a view.Ask) tea.Cmd {
	switch a := a.(type) {
	case view.Call:
		if why := m.locked(a.Changes); a.Changes != "" && why != "" {
			m.say(why, true)
			a = refused(a, why)
		}
		return m.calls.begin(id, a)
	case view.Open:
		return m.open(a.Screen, a.Modal)
	case view.Plan:
		return m.open(plans.New(a.Request), true)
	case view.Go:
		if i := slices.IndexFunc(m.tabs, func(t tab) bool { return t.name() == a.Page }); i >= 0 {
			return m.turn(i)
		}
	case view.Close:
		return m.close(id)
	case act:
		return a(m)
	case view.Enter:
		return m.key(tea.KeyPressMsg{Code: tea.KeyEnter})
	case view.Say:
		m.say(a.Text, a.Bad)
	}
	return nil
}

const notConnected = "not connected, so nothing can be changed: "

// locked says why nothing can be changed that needs a role; empty: it can.
func (m Model) locked(need api.Role) string {
	switch {
	case m.c.Lost != "":
		return notConnected + m.c.Lost
	case !m.c.Access.Role.Includes(need):
		return "this needs the role " + string(need) + "; yours is " + string(m.c.Access.Role)
	}
	return ""
}

func (m *Model) open(s view.Screen, modal bool) tea.Cmd {
	if !modal {
		m.said = ""
	}
	m.ids++
	m.layers = append(append([]layer(nil), m.layers...), layer{id: m.ids, screen: s, modal: modal})
	return m.tell(len(m.layers)-1, view.Opened{})
}

// close takes a screen off, with those above it. The lowest one stays.
func (m *Model) close(id int) tea.Cmd {
	i := m.find(id)
	if i <= 0 {
		return nil
	}
	if !m.layers[i].modal {
		m.said = ""
	}
	for _, l := range m.layers[i:] {
		if m.calls.drop(l) && l.modal {
			m.say(l.screen.Title()+" is still in progress: its result will appear here", false)
		}
	}
	m.layers = append([]layer(nil), m.layers[:i]...)
	return m.tell(len(m.layers)-1, view.Opened{Again: true})
}

// drop ends the questions of a screen that is gone. Its changes go on, and it reports
// whether there are some.
func (q *calls) drop(l layer) (changes bool) {
	for k, c := range q.under {
		switch {
		case k.layer != l.id:
		case k.change > 0:
			c.left, changes = l.screen, true
		default:
			c.end()
			delete(q.under, k)
		}
	}
	return changes
}
