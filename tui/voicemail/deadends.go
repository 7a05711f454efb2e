package voicemail

import (
	"context"
	"strings"

	"bellwether/controller/api"
)

// cutOff returns the About of a removal: the public numbers that would newly lead nowhere.
func cutOff(q api.NumberQuery) func(context.Context, *api.Client) (string, error) {
	return func(ctx context.Context, c *api.Client) (string, error) {
		if c == nil {
			return "", nil
		}
		report, _ := c.PublicNumbers(ctx, q) // a failed check stops no removal
		var lines []string
		for _, text := range report.Warnings() {
			lines = append(lines, "Without it, "+text)
		}
		return strings.Join(lines, "\n"), nil
	}
}

// cutOffByFull names the public numbers that lead nowhere because a mailbox is full.
func cutOffByFull(ctx context.Context, c *api.Client, user string) []string {
	if c == nil {
		return nil
	}
	report, _ := c.PublicNumbers(ctx, api.NumberQuery{FullMailbox: user}) // a failed check undoes no change
	return report.Warnings()
}
