package checkup

import (
	"context"
	"fmt"
	"time"

	"bellwether/controller/api"
)

// maxNightSwitches is how many numbers are named.
const maxNightSwitches = 5

// nightSwitches reports the numbers whose hours are too old to say who may set their night switch.
func nightSwitches(ctx context.Context, c *api.Client) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	extensions, _ := c.Extensions(ctx) // the node need not be running
	return openNightSwitches(extensions)
}

func openNightSwitches(extensions []api.Extension) (all []Finding) {
	for _, e := range extensions {
		if e.Hours != nil && len(e.Hours.NightBy) == 0 {
			all = append(all, Finding{"hours", Warning, "any phone can set the night switch of " + e.Number,
				fmt.Sprintf("run 'bellwether hours set %s --night-by callees', or name users, or anybody", e.Number)})
		}
	}
	if more := len(all) - maxNightSwitches; more > 0 {
		return append(all[:maxNightSwitches], Finding{"hours", Warning, fmt.Sprintf("the same holds for %d more", more), "see 'bellwether hours list'"})
	}
	return all
}
