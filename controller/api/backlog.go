package api

import "fmt"

// Backlog is the registrations and subscriptions that wait to be admitted.
type Backlog struct {
	Waiting   int   `json:"waiting"`    // requests
	LongestMS int64 `json:"longest_ms"` // that one of them has waited so far
}

// With returns the sum of two backlogs. A nil one is empty, and the sum of two such is nil.
func (b *Backlog) With(other *Backlog) *Backlog {
	switch {
	case b == nil:
		return other
	case other == nil:
		return b
	}
	return &Backlog{b.Waiting + other.Waiting, max(b.LongestMS, other.LongestMS)}
}

// String describes the backlog in one line.
func (b *Backlog) String() string {
	return fmt.Sprintf("%d wait to register or subscribe, up to %d s", b.Waiting, b.LongestMS/1000)
}
