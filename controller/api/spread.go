package api

import "fmt"

// Spread is the progress of moving registered users to new workers.
type Spread struct {
	Remaining int    `json:"remaining"`        // users who have yet to move, of the kind of worker with the most
	Rate      int    `json:"rate"`             // the setting ha.spread_per_second
	Paused    string `json:"paused,omitempty"` // why no user moves now
}

// String describes the progress in one line.
func (s Spread) String() string {
	if s.Paused != "" {
		return fmt.Sprintf("%d to move to new workers; paused: %s", s.Remaining, s.Paused)
	}
	return fmt.Sprintf("%d to move to new workers as they register, at most %d/s", s.Remaining, s.Rate)
}
