package mediaserver

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/vet"
	"bellwether/media/mediaserver/attendant"
)

// dialPlan returns nil if there is none.
func (a Admin) dialPlan() *state.State {
	if a.DialPlan == nil {
		return nil
	}
	return a.DialPlan()
}

// checkMenu refuses what is doubtful in a menu, unless the stored one of the attendant has it too.
func (a Admin) checkMenu(ctx context.Context, aor string, change api.AttendantChange) error {
	plan, err := attendant.Parse(change.Menu)
	if err != nil {
		return err
	}
	stored := ""
	if old, err := attendant.Load(ctx, a.Store, aor); err == nil {
		stored = old.Text
	}
	return plan.Check(vet.Rule{Restoring: change.Restoring}, stored, a.dialPlan(), a.Domain)
}

// checkOperator refuses a new operator whose number has two readings.
func (a Admin) checkOperator(operator, stored string, restoring bool) error {
	st := a.dialPlan()
	if st == nil {
		return nil
	}
	return vet.Rule{Restoring: restoring}.Check(dialplan.CheckTarget(st, a.Domain, operator), stored)
}
