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
