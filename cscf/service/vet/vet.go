// Package vet has the rule for the checks of what an operator enters: only a value that changes is checked.
//
// A check that an earlier release lacked returns a [Doubt], and whoever stores the value passes it
// through [Rule.Check]. So a stored value blocks no other change, and an export applies again.
// 'bellwether check' runs the same checks on what is stored, without the rule.
//
// It is pure, and knows no check of its own.
package vet

import (
	"errors"
	"fmt"
	"slices"
)

// Doubt is the refusal of a value that is probably wrong, but that a system may have stored.
type Doubt struct {
	Value  string // in its stored form
	Reason string // the cause, a semicolon, and what to do
}

// Doubtf returns a Doubt.
func Doubtf(value, format string, args ...any) error {
	return &Doubt{Value: value, Reason: fmt.Sprintf(format, args...)}
}

func (d *Doubt) Error() string { return d.Reason }

// Rule decides which doubts count. The zero value is that of a command.
type Rule struct {
	// Restoring says that all values are those that a system had stored, as in a rollback.
	Restoring bool
}

// Check returns the result of a check, or nil if that only doubts a value that is stored.
func (r Rule) Check(err error, stored ...string) error {
	if d, ok := errors.AsType[*Doubt](err); ok && (r.Restoring || slices.Contains(stored, d.Value)) {
		return nil
	}
	return err
}
