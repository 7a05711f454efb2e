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
	"maps"
	"slices"
	"time"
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
	Text  string // the file as UTF-8
	menus map[string]*menu
	hours hours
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
}

// Files returns the names of the WAV files of a menu file, sorted. They are relative to
// the file's folder and stay inside it. The error is that of Parse.
func Files(yaml []byte) ([]string, error) {
	p, err := Parse(yaml)
	if err != nil {
		return nil, err
	}
	return p.files(), nil
}

func (p *Plan) files() []string {
	names := map[string]bool{}
	for _, m := range p.menus {
		if m.prompt != "" {
			names[m.prompt] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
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
