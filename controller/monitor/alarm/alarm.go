// Package alarm is the registry of alarms: every code that a cluster can raise,
// how bad it is, what it means and what to do about it.
//
// Codes are stable: scripts and monitoring may rely on them. A code may be
// followed by a colon and what it is about, such as node_down:n2.
//
// The package decides nothing and keeps no alarms; whoever sees that something
// is wrong makes one with [Definition.Alarm]. docs/reference/alarms.md is made of it.
package alarm

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
)

// Severities, the worst first.
const (
	Critical = "critical" // users are affected, or will be at the next failure
	Warning  = "warning"
)

// Severities lists them, the worst first.
var Severities = []string{Critical, Warning}

// Definition is one code.
type Definition struct {
	Code     string
	About    string // what follows the colon of the code; empty: nothing does
	Severity string
	Means    string
	// Do says what to do; NODE in it stands for the node that it is about, and
	// SUBJECT for what follows the colon.
	Do string
	// After is how long it has to be so before it is shown, for what heals by
	// itself as a rule.
	After time.Duration
	// Updates says that the targets get the alarm again when its text changes.
	Updates bool
	// Moves says that maintenance moves the alarm from node to node. The targets get it once.
	Moves bool
}

// registry is only added to while the package is initialised.
var registry []Definition

func define(d Definition) Definition {
	registry = append(registry, d)
	return d
}

// All lists every code, in order.
func All() []Definition {
	return slices.SortedFunc(slices.Values(registry), func(a, b Definition) int { return strings.Compare(a.Code, b.Code) })
}

// Find returns the definition of a code, with or without what follows its colon.
func Find(code string) (Definition, bool) {
	base, _, _ := strings.Cut(code, ":")
	i := slices.IndexFunc(registry, func(d Definition) bool { return d.Code == base })
	if i < 0 {
		return Definition{}, false
	}
	return registry[i], true
}

// Alarm makes an alarm of a definition. subject is what it is about beside the
// node, and may be empty; text says what was seen.
func (d Definition) Alarm(subject, node, text string) api.Alarm {
	a := api.Alarm{Code: d.Code, Severity: d.Severity, Node: node, Text: text,
		WhatToDo: strings.NewReplacer("NODE", node, "SUBJECT", subject).Replace(d.Do)}
	if subject != "" {
		a.Code += ":" + subject
	}
	return a
}

// Key names an alarm in the whole cluster.
func Key(a api.Alarm) string { return a.Code + "@" + a.Node }
