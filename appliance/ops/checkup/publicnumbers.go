package checkup

import (
	"context"
	"fmt"
	"time"

	"bellwether/controller/api"
)

// maxDeadEnds is how many public numbers have a finding of their own.
const maxDeadEnds = 100

// PublicNumbers reports each one that leads nowhere. It has no finding if the node or PN does not
// run, or has no incoming route.
func PublicNumbers(ctx context.Context, c *api.Client) (all []Finding) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	r, _ := c.PublicNumbers(ctx, api.NumberQuery{})
	for _, d := range r.DeadEnds[:min(len(r.DeadEnds), maxDeadEnds)] {
		all = append(all, Finding{"numbers", Warning, d.Text(), d.WhatToDo})
	}
	if more := len(r.DeadEnds) + r.More - len(all); more > 0 {
		all = append(all, Finding{"numbers", Warning, fmt.Sprintf("calls to further numbers reach nobody (%d)", more), "fix those above, and check again"})
	}
	if len(all) == 0 && r.Routed > 0 {
		all = append(all, Finding{What: "numbers", Result: OK, Text: "each public number reaches a person or a mailbox, open and closed"})
	}
	return all
}
