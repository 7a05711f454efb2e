// Package attendant is the auto-attendant: menus that an operator writes in YAML, their
// place in a kv.Store, and the dialogue with a caller.
//
// It speaks no SIP; package mediaserver does.
//
// Invariants: only a plan that parses is stored, and its audio is stored before it. A
// caller reaches only the targets and the extension patterns that the plan names. Every
// dialogue ends, whatever cycles the menus have.
//
// Failure modes: a prompt that cannot be read is replaced by the default one.
package attendant

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"bellwether/cscf/service/hours"
)

// The menus at which a call begins.
const (
	mainMenu   = "main"
	closedMenu = "closed"
)

// The verbs of an action.
const (
	transfer = "transfer"
	submenu  = "menu"
	mailbox  = "mailbox"
	repeat   = "repeat"
	hangup   = "hangup"
)

// Plan is the content of a menu file.
type Plan struct {
	Text    string // the file as UTF-8
	menus   map[string]*menu
	hours   hours.Schedule
	ranges  []string // of closed days: each as it is written, then as a list
	respelt string   // Text in the notation that every release reads; "": it has no other
	loss    error    // of a part of a value to YAML
}

type menu struct {
	prompt               string // a file; "": the default
	keys                 map[byte]action
	extensions           []string // patterns, in which x is any digit
	timeout              time.Duration
	tries                int
	onTimeout, onInvalid action // after the last try
}

type action struct {
	verb, target string
	line         int
	dialled      bool // by the caller
}

// Files returns the names of the prompts, sorted, or that there are too many. They are
// relative to the menu's folder and stay inside it.
func (p *Plan) Files() ([]string, error) {
	names := map[string]bool{}
	for _, m := range p.menus {
		if m.prompt != "" {
			names[m.prompt] = true
		}
	}
	if len(names) > maxFiles {
		return nil, fmt.Errorf("the menu has %d prompts; use %d at most", len(names), maxFiles)
	}
	return slices.Sorted(maps.Keys(names)), nil
}

// match reports whether digits are an extension, and whether they begin a longer one.
func (m *menu) match(digits string) (complete, partial bool) {
	for _, pattern := range m.extensions {
		matches := len(digits) <= len(pattern)
		for i := 0; matches && i < len(digits); i++ {
			matches = digits[i] == pattern[i] || pattern[i] == 'x' && digits[i] >= '0' && digits[i] <= '9'
		}
		complete = complete || matches && len(digits) == len(pattern)
		partial = partial || matches && len(digits) < len(pattern)
	}
	return complete, partial
}
