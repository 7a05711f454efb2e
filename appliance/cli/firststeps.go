package cli

import (
	"context"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// printFirstSteps tells a person at a terminal what to do first in an empty installation.
func (a *app) printFirstSteps(ctx context.Context, c *api.Client, s api.Status) error {
	if a.width() == 0 || view.FirstSteps(s, 0) == nil {
		return nil
	}
	groups, _ := c.AgentGroups(ctx) // a ring has none, and says so by an error
	steps := view.FirstSteps(s, len(groups))
	if steps == nil {
		return nil
	}
	return a.printLine("\n%s", fold(strings.Join(steps, "\n"), a.width()))
}
