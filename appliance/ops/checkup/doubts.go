package checkup

import (
	"context"
	"fmt"
	"time"

	"bellwether/controller/api"
)

// maxDoubts is how many stored values are named.
const maxDoubts = 10

// doubts reports the stored values that would be refused as new ones.
func doubts(ctx context.Context, c *api.Client) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	all, _ := c.ConfigDoubts(ctx) // the node need not be running
	return doubtFindings(all)
}

func doubtFindings(doubts []api.ConfigDoubt) (all []Finding) {
	for _, d := range doubts[:min(len(doubts), maxDoubts)] {
		all = append(all, Finding{"values", Warning, d.Object + ": " + d.Text, d.WhatToDo})
	}
	if more := len(doubts) - maxDoubts; more > 0 {
		all = append(all, Finding{"values", Warning, fmt.Sprintf("at least %d more are doubtful", more), "correct those above, and check again"})
	}
	return all
}
