package attendant

import (
	"errors"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/hours"
	"bellwether/cscf/service/vet"
)

// Doubts returns what is wrong with a plan that can be read. Each is a vet.Doubt. Without a state,
// the numbers of its transfers are left out.
func (p *Plan) Doubts(st *state.State, domain string) (all []error) {
	if p.loss != nil {
		all = append(all, p.loss)
	}
	if err := hours.CheckZone(p.hours.Zone.String()); err != nil {
		all = append(all, err)
	}
	if st == nil {
		return all
	}
	for _, target := range p.TransferTargets() {
		if err := dialplan.CheckTarget(st, domain, target); err != nil {
			all = append(all, err)
		}
	}
	return all
}

// Check returns the first of the Doubts about a plan that the stored menu, which may be "", does not raise too.
func (p *Plan) Check(rule vet.Rule, stored string, st *state.State, domain string) error {
	var values []string
	if old, err := Parse([]byte(stored)); err == nil {
		for _, err := range old.Doubts(st, domain) {
			if doubt, ok := errors.AsType[*vet.Doubt](err); ok {
				values = append(values, doubt.Value)
			}
		}
	}
	for _, doubt := range p.Doubts(st, domain) {
		if err := rule.Check(doubt, values...); err != nil {
			return err
		}
	}
	return nil
}
