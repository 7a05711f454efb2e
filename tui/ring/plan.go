package ring

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// fullCopies is how many super nodes keep a user if there are enough.
const fullCopies = 3

// The actions of a Request. Leave and Promote have a Plan.
const (
	Lookup  = "lookup"
	Leave   = "leave"
	Promote = "promote"
	Set     = "set"
)

// Plan says what a change of the ring would do, without doing it.
type Plan struct {
	Action     string   `json:"action"`
	PN         string   `json:"pn"`
	Name       string   `json:"name,omitempty"`     // of PN
	Moves      []Move   `json:"moves"`              // the largest first
	Users      int      `json:"users"`              // that get another owner
	Reattach   []string `json:"reattach,omitempty"` // ordinary nodes that need another super node
	SuperNodes int      `json:"super_nodes"`        // that are up afterwards
	Copies     int      `json:"copies"`             // of each user afterwards
	Warnings   []string `json:"warnings,omitempty"`
	// Refusal is why the ring does this only by force; empty: it needs none.
	Refusal string `json:"refusal,omitempty"`

	names api.PNNames
}

// Move is a part of the circle that gets another owner.
type Move struct {
	From  string  `json:"from"`
	To    string  `json:"to"`
	Share float64 `json:"share"`
	Users int     `json:"users"` // estimated from Share
}

// planned finds a PN that is up by what an operator calls it.
func planned(r api.Ring, pn string) (api.PN, error) {
	p, err := Find(r, pn)
	if err == nil && !p.Up {
		return p, fmt.Errorf("%s is down; start it, or run bellwether pn remove %[1]s", cmp.Or(p.Name, p.Address))
	}
	return p, err
}

// PlanLeave plans the leave of a PN. It fails for one that is unknown, down or a worker of a cluster.
func PlanLeave(r api.Ring, pn string) (Plan, error) {
	leaver, err := planned(r, pn)
	if err != nil {
		return Plan{}, err
	}
	if leaver.Cluster {
		return Plan{}, fmt.Errorf("%s is a worker of the cluster; remove the worker, then run bellwether pn remove PN --keep-certificate", pn)
	}
	staying := filter(r.PNs, func(p api.PN) bool { return isSuper(p) && p.Address != leaver.Address })
	plan := newPlan(r, Leave, leaver, len(staying))
	for _, p := range r.PNs {
		if p.Up && p.AttachedTo == leaver.Address {
			plan.Reattach = append(plan.Reattach, p.Address)
		}
	}
	for _, trunk := range leaver.Trunks {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf(
			"Trunk %s stops, also for emergency calls, until it is moved with bellwether trunk set %[1]s --pn PN.", trunk))
	}
	var refusals []string
	if isSuper(leaver) && len(staying) == 0 {
		refusals = append(refusals, fmt.Sprintf("%s is the last super node that is up: the ring would lose %s", leaver.Address, count(leaver.Users, "user")))
		if len(plan.Reattach) > 0 {
			refusals = append(refusals, "promote "+plan.Reattach[0]+" first")
		}
	} else {
		plan.Moves = handOver(leaver, arcsOf(r.PNs), arcsOf(staying))
		plan.Users = leaver.Users
	}
	if leaver.CallRecords > 0 {
		refusals = append(refusals, fmt.Sprintf("%s would lose %s that the cluster does not have yet", leaver.Address, count(leaver.CallRecords, "call record")))
	}
	plan.Refusal = plan.names.In(strings.Join(refusals, "; "))
	return plan, nil
}

// handOver gives each arc of a PN to its successor among the arcs that remain.
func handOver(leaver api.PN, before, after arcs) []Move {
	shares, total := map[string]float64{}, 0.0
	for _, a := range before {
		if a.pn == leaver.Address && len(after) > 0 {
			shares[after.successor(a.end).pn] += a.length
			total += a.length
		}
	}
	moves := []Move{}
	for _, to := range slices.Sorted(maps.Keys(shares)) {
		moves = append(moves, Move{From: leaver.Address, To: to, Share: shares[to]})
	}
	sortMoves(moves)
	share, users := 0.0, 0 // rounding the running total keeps the sum exact
	for i := range moves {
		if share += moves[i].Share; total > 0 {
			moves[i].Users = int(math.Round(float64(leaver.Users)*share/total)) - users
			users += moves[i].Users
		}
	}
	return moves
}

// PlanPromote plans the promotion of an ordinary node, which is expected to get an equal
// share of the circle. It fails for a PN that is unknown, down or a super node.
func PlanPromote(r api.Ring, pn string) (Plan, error) {
	promoted, err := planned(r, pn)
	if err != nil {
		return Plan{}, err
	}
	if isSuper(promoted) {
		return Plan{}, fmt.Errorf("%s is a super node already", r.Names().Of(promoted.Address))
	}
	supers := filter(r.PNs, isSuper)
	plan := newPlan(r, Promote, promoted, len(supers)+1)
	part := 1 / float64(plan.SuperNodes)
	for _, p := range supers {
		move := Move{From: p.Address, To: promoted.Address, Share: p.Share * part, Users: int(math.Round(float64(p.Users) * part))}
		plan.Moves, plan.Users = append(plan.Moves, move), plan.Users+move.Users
	}
	sortMoves(plan.Moves)
	return plan, nil
}

func newPlan(r api.Ring, action string, pn api.PN, superNodes int) Plan {
	plan := Plan{Action: action, PN: pn.Address, Name: pn.Name, names: r.Names(), Moves: []Move{}, SuperNodes: superNodes, Copies: min(superNodes, fullCopies)}
	switch plan.Copies {
	case 1:
		plan.Warnings = append(plan.Warnings, "With one super node, its failure stops the ring.")
	case 2:
		plan.Warnings = append(plan.Warnings, "With two super nodes, the ring survives one failure, not two.")
	}
	if down := filter(r.PNs, func(p api.PN) bool { return !p.Up }); len(down) > 0 {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("The plan leaves out %s down.", counted(len(down), "PN that is", "PNs that are")))
	}
	return plan
}

func sortMoves(moves []Move) {
	slices.SortStableFunc(moves, func(a, b Move) int { return cmp.Compare(b.Share, a.Share) })
}

// maxMoves is how many moves the text of a plan lists.
const maxMoves = 5

// cells are the lines of the plan's text.
func (p Plan) cells() (lines []draw.Cell) {
	add := func(style draw.Style, format string, args ...any) {
		lines = append(lines, draw.Cell{Text: draw.Clean(p.names.In(fmt.Sprintf(format, args...))), Style: style})
	}
	switch {
	case p.Action == Promote:
		add(draw.Strong, "%s becomes a super node and takes over about %s.", p.PN, count(p.Users, "user"))
	case len(p.Moves) > 0:
		add(draw.Strong, "%s hands over %s and stops.", p.PN, count(p.Users, "user"))
	default:
		add(draw.Strong, "%s stops and hands over no users.", p.PN)
	}
	for _, m := range p.Moves[:min(len(p.Moves), maxMoves)] {
		other := "to " + m.To
		if p.Action == Promote {
			other = "from " + m.From
		}
		add(draw.Normal, "  %s of the circle %s, about %s", percent(m.Share), other, count(m.Users, "user"))
	}
	if more := len(p.Moves) - maxMoves; more > 0 {
		add(draw.Normal, "  smaller parts: %s", count(more, "more PN"))
	}
	if p.Action == Leave {
		add(draw.Normal, "Its phones must register at another PN.")
		add(draw.Normal, "Calls over its media relay or its trunks are released.")
	}
	if p.Refusal != "" {
		add(draw.Bad, "Refused without force: %s.", p.Refusal)
	}
	if p.SuperNodes > 0 {
		if len(p.Reattach) > 0 {
			add(draw.Normal, "Attach to another super node: %s.", strings.Join(p.Reattach, ", "))
		}
		add(draw.Normal, "Afterwards: %s, %s of each user.", count(p.SuperNodes, "super node"), counted(p.Copies, "copy", "copies"))
	}
	for _, w := range p.Warnings {
		add(draw.Warn, "Warning: %s", w)
	}
	return lines
}

// Label is the PN's name, or else its address.
func (p Plan) Label() string { return cmp.Or(p.Name, p.PN) }

// String returns the plan as lines of text, without a newline at the end.
func (p Plan) String() string {
	var lines []string
	for _, c := range p.cells() {
		lines = append(lines, c.Text)
	}
	return strings.Join(lines, "\n")
}

func percent(share float64) string { return fmt.Sprintf("%4.1f %%", 100*share) }

func count(n int, noun string) string { return counted(n, noun, noun+"s") }

func counted(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
