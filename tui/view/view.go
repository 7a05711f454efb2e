// Package view is the contract between the terminal UI and its screens.
//
// A screen is a value that folds what happens into another value, and draws
// itself into lines; it holds no connection, no goroutine and no clock. What it
// wants done it asks for (Ask), and the answer comes back to it. Its keys are a
// list that it gives anew each time: what the help shows, what the footer hints
// at and what a key does are the same data, and a key that does nothing now says
// why.
//
// The package decides nothing about any screen; tui/app drives them.
package view

import (
	"context"
	"time"

	"bellwether/controller/api"
)

// Context is what every screen may look at. It is read only.
type Context struct {
	Now    time.Time
	Status api.Status // the newest; zero before the first came
	At     time.Time  // when it came; zero: none has
	Lost   string     // why there is no connection to the node now; empty: there is one
	Access api.Access // who the operator is to the node
	// Loads are the last loads of each worker, the oldest first, a second each.
	Loads map[string][]float64
	// History has the node's samples, the oldest first; none where the node is too old.
	History []api.Sample
	// Events are the changes of Status that the UI has seen, the oldest first.
	Events []Event
	// NoFiles says why the UI may write no files where it runs; empty: it may.
	NoFiles string
	// Shell is the beginning of a line by which the operator's own machine runs a
	// command here, such as "ssh -p 2222 ops@192.0.2.1". It is there with NoFiles.
	Shell string
	// Drill rehearses failovers on the cluster, from this machine, and returns what
	// it measured. It tells each step by say. Where ctx ends it takes back what it
	// did before it returns. nil: it cannot be done from here.
	Drill func(ctx context.Context, say func(string)) (result string, err error)
	// Demo kills and restarts nodes; nil: the cluster is no demo.
	Demo Demo
	// Ring and Voicemail are what those screens read and change; nil: there is none.
	Ring      api.RingSource
	Voicemail api.MediaCatalog
	// NoCluster is true at a PN.
	NoCluster bool
	// Detail is true where the detail of a Detailer can be visible.
	Detail bool
	// Split is true where the detail is beside the list, so that the list may fill its height.
	Split bool
	// Plain is true where the terminal shows no colours, or only ASCII.
	Plain bool
	// Width and Height are the room of the screen's own lines.
	Width, Height int
}

// Demo controls the processes of a demo's nodes.
type Demo interface {
	Kill(node string) error
	Restart(ctx context.Context, node string) error
}

// History is how many loads are kept: those of a minute.
const History = 60

// Worker finds a worker by id.
func (c *Context) Worker(id string) (api.Worker, bool) {
	for _, w := range c.Status.Workers {
		if w.ID == id {
			return w, true
		}
	}
	return api.Worker{}, false
}

// Screen is one page. Its methods do not change it.
type Screen interface {
	// Title is a word or two, such as "workers" or "pair p1".
	Title() string
	// Keys are what can be done here now, the most useful first.
	Keys(c *Context) []Key
	// Update folds a message that is no key of Keys: Tick, Answer, Typed, Click,
	// Wheel, or a message of the screen's own.
	Update(c *Context, m Msg) (Screen, []Ask)
	// View draws at most h lines of at most w columns.
	View(c *Context, w, h int) []string
}

// Typer is a screen that takes text. While Typing is true it gets every key as
// Typed, but for ctrl+c; esc leaves the field, and not the screen.
type Typer interface {
	Screen
	Typing() bool
}

// Twin is a screen with a command that shows the same.
type Twin interface {
	Command() string // such as "bellwether worker list"
}

// Legend is a screen that shows what needs words, such as columns and marks. The help
// has them.
type Legend interface {
	Legend() []Term
}

// Term is something that is shown, such as a column's title, and what it means.
type Term struct{ Title, Means string }

// Quote makes text one word for a shell, for the command of a Twin.
func Quote(text string) string { return api.ShellQuote(text) }

// Commander is a page with commands of its own, such as one for each thing that it
// shows now. They can be typed on every page.
type Commander interface {
	Commands(c *Context) []Command
}

// Command is a line that can be typed. Its words are those of the command line.
type Command struct {
	Words string // such as "worker show"
	Also  string // another word for it, such as the name of the page
	Does  string // in a few words
	Role  api.Role
	Ask   Ask // nil: something has to be written behind the words
	// Takes names what can be written there, such as "ID"; With makes the Ask of it, nil
	// if it means nothing here. Empty: nothing can be.
	Takes string
	With  func(text string) Ask
	// Names are all that mean something there; Find has the node look for some that
	// contain a text. nil: nobody knows.
	Names []string
	Find  func(ctx context.Context, c *api.Client, text string) ([]string, error)
}

// Key is something that a key does.
type Key struct {
	On   []string // names as bubbletea gives them, such as "enter", "F", "/"
	Show string   // how the help writes them; empty: On
	Help string   // what it does, in a few words
	Hint bool     // it belongs into the footer
	Off  string   // why it does nothing now; empty: it does
	Role api.Role // that is needed; empty: none
	Do   func() (Screen, []Ask)
}

// Msg is a message to a screen.
type Msg any

// The messages of the app.
type (
	// Opened comes once, before anything else, and Again when the screen is back on
	// top, or the node is back while it is there. Who was at a row then that is gone
	// is at none: the next key may have been meant for that.
	Opened struct{ Again bool }
	// Tick comes each second.
	Tick struct{}
	// News comes with each new Status.
	News struct{}
	// Typed is a key, or pasted text, for a field.
	Typed struct {
		Key  string
		Text string
		Msg  any // as bubbletea sent it
	}
	// Click is one at a line of the screen's own lines.
	Click struct{ X, Y int }
	// Wheel scrolls by lines; negative: up.
	Wheel struct{ Lines int }
	// Answer is what a Call returned.
	Answer struct {
		Name  string
		Value any
		Err   error
		More  bool // the call goes on
	}
)

// Ask is something that a screen wants done: one of the types below.
type Ask any

type (
	// Call asks the node; its Answer comes to the screen that asked. It ends with that,
	// and with the next Call of its Name; but one that Changes something is never ended,
	// and what its screen says of the Answer (Say) is shown also where that is gone.
	Call struct {
		Name string
		// Do asks. What it tells meanwhile comes as Answers with More. A value that is a
		// Say is shown instead.
		Do func(ctx context.Context, c *api.Client, tell func(any)) (any, error)
		// Changes says that it changes something: it is not sent while the
		// connection is lost, and the role that it needs.
		Changes api.Role
		Within  time.Duration // it may take; 0: 5 s
	}
	// Open puts a screen on top; Modal ones are drawn over the screen below.
	Open struct {
		Screen Screen
		Modal  bool
	}
	// Go shows a page of the UI by its name, such as "users".
	Go struct{ Page string }
	// Close takes the screen that asks off.
	Close struct{}
	// Enter does what the key does, as after a click on a button.
	Enter struct{}
	// Plan opens the dialog of a plan.
	Plan struct{ Request api.PlanRequest }
	// Say shows a line at the bottom for some seconds.
	Say struct {
		Text string
		Bad  bool
	}
)
