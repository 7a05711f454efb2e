package mediaserver

import (
	"context"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/attendant"
)

var _ api.MenuSource = Admin{}

// Choices implements api.MenuSource.
func (a Admin) Choices(ctx context.Context, number string) (api.MenuChoices, error) {
	stored, err := attendant.Load(ctx, a.Store, number)
	if err != nil {
		return api.MenuChoices{}, attendantError(number, err)
	}
	_, marks := stored.MarkedTargets()
	return api.MenuChoices{Choices: stored.Choices(), Marks: marks}, nil
}
