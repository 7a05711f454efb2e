// Package plan computes what a dangerous change of the cluster would do, as
// data, before anything is done: the steps, who is moved, what may be lost, what
// quorum is left.
//
// [Make] is a pure function of the cluster state and of what the leader sees of
// nodes and calls. A plan remembers the facts that it depends on, so that it can
// be refused once one of them has changed ([Stale]), and only then. [Run] takes
// the steps one by one through an [Executor]; its result is done, rolled back
// (nothing has changed), stopped (each step says whether it was done) or unknown,
// never a guess.
//
// The package holds no sockets, clocks or goroutines, and proposes nothing
// itself. It moves no users between groups; those of a drained group are
// assigned anew when they register.
//
// Failure modes: what cannot be done is refused by Make with a sentence that
// says why; a step that fails ends the plan, and the steps after it are not tried.
package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

// View is what a plan is made from.
type View struct {
	Fitness map[string]fitness.Report // by node

	// NeverLed says that this node has had no leader since its start.
	NeverLed bool

	// Only for a recovery.
	Answers map[string]membership.Answer // of the other members that answer a poll
	Doubts  []api.Doubt                  // by fresh probes
	// Unconfirmed are the servers of several that no other server's probes show to answer.
	Unconfirmed []string
	NoLog       bool // this node lacks the cluster state

	Differences []membership.Difference // only for a recovery

	State       *state.State
	Leader      string
	Controllers map[string]bool   // the members of the Raft group, and whether each has a vote
	Up          map[string]bool   // nodes that are linked to who makes the plan
	Workers     map[string]bool   // nodes whose worker process is
	Processes   map[string]uint64 // the instances of those processes
	Calls       [][]state.GroupID // the groups that each call in progress runs through
	Silent      int               // worker processes that did not say which calls they have
	Self        string            // the node that makes the plan
	Alone       map[string]bool   // its workers that serve alone
	By          string            // who asks
	At          int64             // Unix ms

	Membership   state.Membership
	RingingSince int64                  // Unix ms at which the oldest unanswered call began; 0: there is none
	Phones       map[netip.AddrPort]int // registered phones by proxy address; only for a node's removal
	Uncounted    int                    // P-CSCFs that are missing from Phones
	Remaining    int                    // phones still bound at the target's P-CSCFs, whose users have moved

	Guests        map[state.GroupID]int // calls that other groups relay at the address of a P-CSCF; only for a removal
	UnknownGuests int                   // P-CSCFs whose calls are missing from Guests

	WebhookPending map[string]bool // web-call proxies that may have undelivered events; only for a removal

	MediaCalls map[state.GroupID]int // of each voicemail group, which Calls does not name

	AudioStored   bool // there is voicemail audio, if only of mailboxes that are set aside
	AudioSharded  bool // there are more voicemail workers than copies
	AudioUncopied bool // it may not have reached all of its holders yet
	AudioMissing  bool // some of it is only on a node that is down

	Copies Copies
}

// Step is one action. At most one of its fields beside Text and Holders is set.
type Step struct {
	Text     string
	Switch   *Switch
	Command  *state.Command
	Transfer *Transfer
	Alone    *Alone
	Remove   *Remove
	Change   membership.Change
	HandOver string   // the node that hands over its vote
	Holders  *Holders // who must confirm their copies first; may be nil

	undo *state.Command // takes Command back; nil: nothing does
	move *api.Move
}

// Switch has another worker serve a group.
type Switch struct {
	Group  state.GroupID
	From   string // worker, "" for nobody
	To     string // worker
	Epoch  uint64 // the present one
	Forced bool   // also if records may be lost, or From does not answer
}

// Transfer hands the lead of the controllers over.
type Transfer struct{ To string }

// Alone lets a worker of this node serve what it serves without a majority of
// the controllers and without its standby, or ends that.
type Alone struct {
	Worker string
	On     bool
}

// Remove takes a controller out of those that count.
type Remove struct{ Controller string }

// Plan is an api.Plan with the actions behind its steps.
type Plan struct {
	api.Plan
	Actions []Step

	situation Situation // of a recovery
}

// The setting worker.ID says what an operator decided about a worker, whatever
// the configuration of its node lists.
const (
	WorkerSetting = "worker."
	Added         = "added"
	Removed       = "removed"
)

// maker collects a plan.
type maker struct {
	v View
	p *Plan

	moved, exposed []state.GroupID // groups whose calls are moved; of which some may be lost
	unsafe         []state.GroupID // groups whose users may have to register again
	cutOff         int             // phones that lose their proxy
	incomplete     bool            // a copy that may lack records is promoted
	needsForce     bool            // a removal waits for the operator to accept a loss
}

// calls counts the calls that run through any of the groups.
func (m *maker) calls(groups ...state.GroupID) (n int) {
	for _, way := range m.v.Calls {
		if slices.ContainsFunc(way, func(g state.GroupID) bool { return slices.Contains(groups, g) }) {
			n++
		}
	}
	return n
}

// Make computes the plan for a request. A request that cannot be carried out is
// an *api.Error.
func Make(v View, r api.PlanRequest) (*Plan, error) {
	p := &Plan{Plan: api.Plan{
		Request: r, Revision: v.State.Index(), Basis: map[string]string{}, Steps: []api.PlanStep{}, Warnings: []string{},
		Effects: api.Effects{Addresses: []string{}},
	}}
	m := &maker{v: v, p: p}
	p.Effects.Quorum = m.quorum("")
	var err error
	switch r.Kind {
	case api.WorkerFailover:
		err = m.worker(r.Target, func(w state.Worker) error { return m.failover(w, r.Force) })
	case api.WorkerGiveback:
		err = m.worker(r.Target, func(w state.Worker) error { return m.giveback(w, r.Force) })
	case api.WorkerDrain:
		err = m.worker(r.Target, func(w state.Worker) error { return m.drain(w, r.Force) })
	case api.WorkerPause:
		err = m.worker(r.Target, func(w state.Worker) error { return m.mode(w, state.Paused) })
	case api.WorkerResume:
		err = m.worker(r.Target, func(w state.Worker) error { return m.mode(w, "") })
	case api.WorkerAdd:
		err = m.add(r)
	case api.WorkerRemove:
		err = m.worker(r.Target, func(w state.Worker) error { return m.remove(w, r.Force) })
	case api.WorkerServeAlone:
		if r.Target == "" {
			err = m.allAlone(!r.Off)
			break
		}
		err = m.worker(r.Target, func(w state.Worker) error { return m.alone(w, !r.Off) })
	case api.NodeFailover:
		err = m.node(r.Target, func(n state.Node) error { return m.failoverNode(n, r) })
	case api.NodeGiveback:
		err = m.node(r.Target, func(n state.Node) error { return m.givebackNode(n, r.Force) })
	case api.NodeDrain:
		err = m.node(r.Target, func(n state.Node) error { return m.drainNode(n, r) })
	case api.NodeResume:
		err = m.node(r.Target, m.resumeNode)
	case api.NodeRemove:
		err = m.removeMember(r.Target, r.Force)
	case api.NodeReplace:
		err = m.node(r.Target, func(n state.Node) error { return m.replaceNode(n, r) })
	case api.ClusterTakeover:
		err = m.takeover(r.Target)
	case api.Recover:
		err = m.recovery()
	case api.ControllerRemove:
		err = m.removeController(r.Target)
	case api.ControllerTransfer:
		err = m.transfer(cmp.Or(r.Target, r.To))
	default:
		err = api.Errorf(api.Invalid, "there is no plan %q", r.Kind).Advise("it is one of: " + strings.Join(api.PlanKinds, ", "))
	}
	m.guardDiscard()
	p.Effects.Users, p.Effects.Exposed = countUsers(v.State, m.moved), countUsers(v.State, m.unsafe)+m.cutOff
	p.Effects.Calls, p.Effects.Lost = m.calls(m.moved...), m.calls(m.exposed...)
	if e := &p.Effects; e.Exposed+e.Lost+len(e.Data) == 0 && m.incomplete {
		e.Data = []string{"records that were not replicated"}
	}
	if len(m.moved)+len(m.exposed) > 0 && m.v.Silent > 0 {
		m.warn("%s did not answer, so the call counts may be too low", Plural(m.v.Silent, "worker process"))
	}
	for _, a := range p.Actions {
		if err != nil || a.Command == nil {
			continue
		}
		if no := a.Command.Validate(); no != nil { // a name that nothing can have, for example
			err = api.Errorf(api.Invalid, "%v", no)
		}
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Stale says what has changed since a plan was shown, as an *api.Error of the
// code Conflict, or nil. now is the plan for the same request at this time.
func Stale(shown map[string]string, now *Plan) error {
	var changed []string
	for k, was := range shown {
		is, ok := now.Basis[k]
		if !ok && strings.HasPrefix(k, lossOf) { // the operator has accepted worse
			continue
		}
		if !ok {
			changed = append(changed, fmt.Sprintf("%s was %s and no longer matters", k, cmp.Or(was, "none")))
		} else if is != was {
			changed = append(changed, fmt.Sprintf("%s was %s, now it is %s", k, cmp.Or(was, "none"), cmp.Or(is, "none")))
		}
	}
	for k, is := range now.Basis {
		if _, ok := shown[k]; !ok {
			changed = append(changed, fmt.Sprintf("%s is %s", k, is))
		}
	}
	if len(changed) == 0 {
		return nil
	}
	slices.Sort(changed)
	return api.Errorf(api.Conflict, "the plan is stale: %s", strings.Join(changed, "; ")).Advise("review the current plan and confirm again")
}

func (m *maker) step(s Step, format string, args ...any) {
	s.Text = fmt.Sprintf(format, args...)
	m.p.Actions = append(m.p.Actions, s)
	m.p.Steps = append(m.p.Steps, api.PlanStep{Text: s.Text, Move: s.move})
}

func (m *maker) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(m.p.Warnings, text) {
		m.p.Warnings = append(m.p.Warnings, text)
	}
}

// depends notes a group as a fact of the plan.
func (m *maker) depends(g state.Group) {
	standby := "without standby"
	switch s := g.Standby(); {
	case s != "" && g.Synced:
		standby = "with standby " + s + " in sync"
	case s != "":
		standby = "with standby " + s + " out of sync"
	}
	server := g.Serving
	if server == "" {
		server = "nobody" // Basis is compared between versions
	}
	m.p.Basis["group of "+g.Home] = fmt.Sprintf("served by %s in epoch %d %s", server, g.Epoch, standby)
}

func (m *maker) dependsOnMode(w state.Worker) {
	mode := string(w.Mode)
	if mode == "" {
		mode = "in service"
	}
	m.p.Basis["worker "+w.ID] = mode
}

func (m *maker) worker(id string, f func(state.Worker) error) error {
	w, ok := m.v.State.Worker(id)
	if _, isNode := m.v.State.Node(id); !ok && isNode {
		return api.Errorf(api.NotFound, "%s is a node, not a worker", id).Advise("use 'bellwether node failover', 'giveback', 'drain' or 'resume'")
	}
	if !ok {
		return api.Errorf(api.NotFound, "no worker is called %q", id).Advise("list them with 'bellwether worker list'")
	}
	return f(w)
}

func (m *maker) node(name string, f func(state.Node) error) error {
	n, ok := m.v.State.Node(name)
	if _, member := m.v.Membership.Member(name); member && !ok {
		return api.Errorf(api.NotFound, "node %s is not in service", name).Advise("see its state in 'bellwether node list'")
	}
	if !ok {
		return api.Errorf(api.NotFound, "no node is called %q", name).Advise("list them with 'bellwether node list'")
	}
	return f(n)
}

// quorum is what is left of the controllers that have a vote if one of them goes.
func (m *maker) quorum(without string) api.Quorum {
	var q api.Quorum
	for c, votes := range m.v.Controllers {
		if !votes {
			continue
		}
		q.Controllers++
		if m.v.hasLog(c) && c != without {
			q.Up++
		}
	}
	q.Needed = q.Controllers/2 + 1
	return q
}

func users(n int) string { return Plural(n, "user") }

// Plural is a number of things, for people.
func Plural(n int, noun string) string {
	switch {
	case n == 1:
		return "1 " + noun
	case strings.HasSuffix(noun, "s"):
		noun += "e"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
