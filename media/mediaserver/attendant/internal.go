package attendant

import (
	"errors"
	"maps"
	"slices"

	"bellwether/cscf/sipmsg"
)

// TransferTargets returns those of all menus as they are written, sorted.
func (p *Plan) TransferTargets() (targets []string) {
	for _, m := range p.menus {
		for _, a := range slices.AppendSeq([]action{m.onTimeout, m.onInvalid}, maps.Values(m.keys)) {
			if a.verb == transfer {
				targets = append(targets, a.target)
			}
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// MarkInternal notes the targets of transfers that are numbers of the home domain now.
func (d *Draft) MarkInternal(exists func(target string) bool) {
	d.internal = slices.DeleteFunc(slices.Clone(d.targets), func(target string) bool { return !exists(target) })
}

// internalAfter also keeps the marks of the attendant that d replaces, whose targets may be gone.
func (d *Draft) internalAfter(old stored) []string {
	return slices.DeleteFunc(slices.Clone(d.targets), func(target string) bool {
		return !slices.Contains(d.internal, target) && !slices.Contains(old.Internal, target)
	})
}

// isGone reports whether an internal target of the menu would now be read as an outside number.
func (d Dialogue) isGone(target, uri string) bool {
	u, _ := sipmsg.ParseURI(uri)
	return slices.Contains(d.Attendant.internal, target) && d.Outside != nil && d.Outside(u.User)
}

var errGone = errors.New("the target does not exist")
