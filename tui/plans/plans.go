// Package plans is the dialog of a dangerous change: what it would do, a choice
// that begins at Cancel, its progress, and what it did as measured.
//
// The plan is made by the cluster and pinned to what it depends on. If that has
// changed before the operator agrees, nothing is done and the new plan is shown.
// What may lose calls or registrations, or cannot be undone, needs the name of
// what it is about typed.
package plans

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// within is how long the cluster may take to make a plan, or to carry it out.
const within = 3 * time.Minute

type phase int

const (
	asking  phase = iota // for the plan
	shown                // the operator thinks
	running              // it is being carried out
	over                 // it has a result, or an error
)

// Dialog is the screen (view.Screen).
type Dialog struct {
	request api.PlanRequest
	phase   phase
	plan    api.Plan
	note    string // said above the plan
	at      int    // the chosen button
	name    view.Input
	wrong   string // name that was typed, and is another one
	since   time.Time
	steps   map[int]api.PlanProgress // what became of each so far, from 1
	result  api.PlanResult
	err     error
	left    bool // the operator has closed it while it was under way
	up      int  // lines that are shown above the last ones
}

// New returns the dialog of a change that is not planned yet.
func New(r api.PlanRequest) Dialog { return Dialog{request: r, name: view.Field("")} }

// Title names the change.
func (d Dialog) Title() string { return strings.TrimSpace(d.request.Kind + " " + d.request.Target) }

// grave reports whether the name of the target has to be typed.
func (d Dialog) grave() bool {
	if d.plan.Recovery != nil {
		return d.wanted() != ""
	}
	e := d.plan.Effects
	removes := []string{api.WorkerRemove, api.NodeRemove, api.NodeReplace, api.ControllerRemove, api.WorkerServeAlone, api.ClusterTakeover}
	return d.request.Target != "" && (e.Lost+e.Exposed+len(e.Data) > 0 || d.request.Force || slices.Contains(removes, d.request.Kind))
}

// off are the nodes that the plan assumes to be off, or whose changes it discards.
func (d Dialog) off() []string {
	if d.plan.Recovery == nil {
		return nil
	}
	return d.plan.Recovery.Off
}

// wanted is what has to be typed.
func (d Dialog) wanted() string { return cmp.Or(strings.Join(d.off(), " "), d.request.Target) }

// waits reports whether the plan is a removal that the leader completes later.
func (d Dialog) waits() bool { return d.plan.Removal != nil && len(d.plan.Removal.Waiting) > 0 }

// Typing reports whether the name is being typed.
func (d Dialog) Typing() bool {
	return d.phase == shown && d.at > 0 && d.grave() && d.name.Value() != d.wanted()
}

func (d Dialog) ask() view.Ask {
	return view.Call{Name: "plan", Within: within, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return c.Plan(ctx, d.request)
	}}
}

func (d Dialog) run() view.Ask {
	return view.Call{Name: "run", Within: within, Changes: api.Operator, Do: func(ctx context.Context, c *api.Client, tell func(any)) (any, error) {
		return c.RunPlan(ctx, api.PlanRun{Request: d.request, Basis: d.plan.Basis, Off: d.off()}, func(p api.PlanProgress) { tell(p) })
	}}
}

// Keys are those of the buttons.
func (d Dialog) Keys(c *view.Context) []view.Key {
	if d.phase == running {
		// Not by enter: who presses that twice would not see what became of it.
		return append([]view.Key{
			{On: []string{"esc"}, Help: "close; the plan keeps running", Do: d.closes},
			{On: []string{"enter"}, Help: "close", Off: "the plan is running; esc closes the dialog without stopping it"},
		}, d.scroll(c)...)
	}
	keys := d.buttons(c).Press(d.choose)
	if b := d.buttons(c); d.phase == shown && len(b.Keys) > 1 {
		yes := b.Keys[1]
		yes.On, yes.Hint = []string{"y"}, true
		if d.grave() {
			yes.Do = func() (view.Screen, []view.Ask) { return d.choose(1), nil }
		}
		keys = append(keys, yes)
	}
	if next := d.next(c); next != nil {
		keys = append(keys, *next)
	}
	return append(keys, d.scroll(c)...)
}

func (d Dialog) choose(at int) view.Screen { d.at = at; return d }

func (d Dialog) closes() (view.Screen, []view.Ask) {
	d.left = true
	asks := []view.Ask{view.Close{}}
	if d.phase == over && d.err == nil && d.result.Result != "" { // it may have come just before the key
		asks = append(asks, d.says())
	}
	return d, asks
}

// says is the result for those who do not look at the dialog.
func (d Dialog) says() view.Ask {
	return view.Say{Text: d.Title() + ": " + d.outcome(), Bad: d.result.Result != api.Done}
}

// buttons are those of a dialog that waits for the operator.
func (d Dialog) buttons(c *view.Context) view.Buttons {
	b := view.Buttons{Keys: []view.Key{{Help: "close", Do: d.closes}}, At: d.at}
	if d.phase == shown && len(d.plan.Steps) > 0 {
		b.Keys[0].Help = "cancel"
		b.Keys = append(b.Keys, view.Key{Help: verb(d.request.Kind), Role: api.Operator, Do: func() (view.Screen, []view.Ask) {
			d.phase, d.since, d.steps, d.note = running, c.Now, map[int]api.PlanProgress{}, ""
			return d, []view.Ask{d.run()}
		}})
	} else if next := d.next(c); next != nil {
		b.Keys = append(b.Keys, *next)
	}
	return b
}

// next is what can follow: the change that takes this one back, by the key that does so
// on the pages, or this one by force, where it was refused but for that.
func (d Dialog) next(c *view.Context) *view.Key {
	r, k := api.PlanRequest{Target: d.request.Target}, view.Key{Hint: true, Role: api.Operator}
	var e *api.Error
	switch {
	case !d.request.Force && (errors.As(d.err, &e) && e.Force || d.phase == shown && len(d.plan.Steps) == 0 && d.waits()):
		r, k.On, k.Help = d.request, []string{"f"}, "force"
		r.Force = true
	case d.phase != over || d.err != nil || d.result.Result != api.Done:
		return nil
	case d.request.Kind == api.WorkerFailover:
		r.Kind, k.On, k.Help = api.WorkerGiveback, []string{"B"}, "give back"
	case d.request.Kind == api.WorkerDrain, d.request.Kind == api.WorkerPause:
		r.Kind, k.On, k.Help = api.WorkerResume, []string{"R"}, "resume"
	case d.request.Kind == api.NodeFailover:
		r.Kind, k.On, k.Help = api.NodeGiveback, []string{"B"}, "give back"
	case d.request.Kind == api.NodeDrain:
		r.Kind, k.On, k.Help = api.NodeResume, []string{"R"}, "resume"
	default:
		return nil
	}
	k.Off = syncing(c, r)
	k.Do = func() (view.Screen, []view.Ask) { return d, []view.Ask{view.Close{}, view.Plan{Request: r}} }
	return &k
}

// syncing says which worker a giveback has to wait for; empty: none.
func syncing(c *view.Context, r api.PlanRequest) string {
	for _, w := range c.Status.Workers {
		target := r.Kind == api.NodeGiveback && w.Node == r.Target || r.Kind == api.WorkerGiveback && w.ID == r.Target
		if target && !r.Force && w.Standby == w.ID && w.StandbyState() == api.StateSyncing {
			return w.ID + " is still syncing; try again in a moment"
		}
	}
	return ""
}

// verb is what a kind of plan does, for a button.
func verb(kind string) string {
	v := kind[strings.Index(kind, " ")+1:]
	return strings.NewReplacer("failover", "fail over", "giveback", "give back", "takeover", "take over", "-", " ").Replace(v)
}

// Update takes the cluster's answers.
func (d Dialog) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Opened:
		if d.phase == asking {
			return d, []view.Ask{d.ask()}
		}
	case view.Typed:
		d.wrong = ""
		switch m.Key {
		case "esc", "tab", "left":
			d.at, d.name = 0, view.Field("")
		case "enter":
			d.wrong = d.name.Value()
		default:
			d.name = d.name.Write(m)
		}
	case view.Click:
		if d.phase != running {
			return d.buttons(c).Click(d.View(c, c.Width, c.Height), m, d.choose)
		}
	case view.Answer:
		return d.answered(m)
	}
	return d, nil
}

func (d Dialog) answered(m view.Answer) (view.Screen, []view.Ask) {
	var e *api.Error
	switch {
	case m.More:
		p := m.Value.(api.PlanProgress)
		if d.steps = maps.Clone(d.steps); d.steps != nil {
			d.steps[p.Step] = p
		}
	case m.Name == "plan" && m.Err != nil:
		d.phase, d.err = over, m.Err
	case m.Name == "plan":
		d.phase, d.plan = shown, m.Value.(api.Plan)
		if d.request.Kind == api.ClusterTakeover { // the node names the other one
			d.request.Target = d.plan.Request.Target
		}
		if d.note != "" {
			d.note += " This is the current plan."
		}
	case errors.As(m.Err, &e) && e.Code == api.Conflict:
		d.since = time.Time{}
		d.at, d.name = 0, view.Field("")
		d.phase, d.note = asking, "Nothing was done: "+e.Message+"."
		return d, []view.Ask{d.ask()}
	case m.Err != nil:
		d.phase, d.at, d.err = over, 0, m.Err
	default:
		d.phase, d.at, d.result = over, 0, m.Value.(api.PlanResult)
		if d.left {
			return d, []view.Ask{d.says()}
		}
	}
	return d, nil
}
