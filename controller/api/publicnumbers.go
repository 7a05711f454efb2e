package api

import (
	"context"
	"fmt"
)

// PathPublicNumbers says whether each public number reaches somebody. GET with the parameters of
// a NumberQuery: a NumberReport.
const PathPublicNumbers = "/v1/numbers/check"

// MaxDeadEnds is how many a NumberReport lists.
const MaxDeadEnds = 1000

// listedDeadEnds is how many numbers the result of a change names.
const listedDeadEnds = 10

// NumberQuery asks for the public numbers that lead nowhere. With one of its texts it is the plan
// of a removal, and asks for those that would newly do so.
type NumberQuery struct {
	WithoutUser      string
	WithoutMailbox   string
	WithoutAttendant string
	FullMailbox      string // alone: asks for those that do so while this mailbox is full
}

// NumberReport is the answer to a NumberQuery.
type NumberReport struct {
	Routed   int       `json:"routed"`         // numbers and prefixes that have an incoming route
	DeadEnds []DeadEnd `json:"dead_ends"`      // by number
	More     int       `json:"more,omitempty"` // dead ends beyond MaxDeadEnds
}

// DeadEnd is a public number whose callers reach neither a person nor a mailbox with room.
type DeadEnd struct {
	Number   string `json:"number"`         // or a prefix with a star
	When     string `json:"when,omitempty"` // such as "while closed"; absent: always
	Cause    string `json:"cause"`
	WhatToDo string `json:"what_to_do"`
}

// Text is a line for people, without the advice.
func (d DeadEnd) Text() string {
	if d.When == "" {
		return fmt.Sprintf("calls to %s reach nobody: %s", d.Number, d.Cause)
	}
	return fmt.Sprintf("calls to %s reach nobody %s: %s", d.Number, d.When, d.Cause)
}

// Warnings has a line for each of the first dead ends, with its advice.
func (r NumberReport) Warnings() (lines []string) {
	for _, d := range r.DeadEnds[:min(len(r.DeadEnds), listedDeadEnds)] {
		lines = append(lines, d.Text()+"; "+d.WhatToDo)
	}
	if more := len(r.DeadEnds) + r.More - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("calls to further numbers reach nobody (%d)", more))
	}
	return lines
}

// PublicNumbers follows a call to each public number, open and closed.
func (c *Client) PublicNumbers(ctx context.Context, q NumberQuery) (NumberReport, error) {
	return get[NumberReport](ctx, c, PathPublicNumbers,
		values("without_user", q.WithoutUser, "without_mailbox", q.WithoutMailbox, "without_attendant", q.WithoutAttendant, "full_mailbox", q.FullMailbox))
}

// ListChoices asks a MenuSource. Only a node does so.
const ListChoices MediaOp = "attendant choices"

// MenuSource says where the menus of an attendant send callers.
type MenuSource interface {
	Choices(ctx context.Context, number string) (MenuChoices, error)
}

// MenuChoices are the transfers and deposits of the menus that a caller can reach.
type MenuChoices struct {
	Choices []MenuChoice `json:"choices,omitempty"`
	Marks   []string     `json:"marks,omitempty"` // which holder each target was named for
}

// MenuChoice is one action of a menu.
type MenuChoice struct {
	Key     string `json:"key,omitempty"` // absent: the action follows a timeout or a wrong key
	Target  string `json:"target"`        // as it is written
	Mailbox bool   `json:"mailbox,omitempty"`
	Closed  bool   `json:"closed,omitempty"` // it is offered only outside the attendant's hours
}

// ImportWarnings is Warnings for the result of an import.
func (r NumberReport) ImportWarnings() (all ImportWarnings) {
	for _, text := range r.Warnings() {
		all = append(all, ImportWarning{Cause: "number_unreachable", Text: text})
	}
	return all
}
