// Package torture provides tests with unusual and malformed SIP messages, one
// for each class of RFC 4475, and with the outcome that each must have.
//
// The messages of [Own] are this project's. The published messages are not part
// of the project; [Published] reads them from a folder. Both sets share one table
// of expected outcomes. The package neither parses nor sends anything, and only
// tests import it.
package torture

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Accepted is the value of [Class.Parse] for a message that the parser accepts.
const Accepted = -1

// Outcomes other than a final response, whose outcome is its status code.
const (
	None  = "none"  // the message is discarded
	Wait  = "wait"  // on a stream: no response, because the message is incomplete
	Close = "close" // on a stream: 400, then the connection is closed
	Two   = "two"   // on a stream: both requests are answered 403
)

// Class is a class of messages with its expected outcomes.
type Class struct {
	Name    string
	Section string // of RFC 4475
	File    string // name of the published message, without ".dat"

	// Parse is the status of the parser's error (0: discard), or Accepted.
	Parse int
	// Stranger is the outcome over UDP for a sender that is not registered.
	Stranger string
	// Phone is the outcome over UDP for a registered phone, with the message
	// addressed to the home domain. 200, 406, 415 and 486 come from the called
	// phone or from the registrar.
	Phone string
	// TCP is the outcome over TCP for a sender that is not registered.
	TCP string

	Description string
}

// Message is a message of a class, as it goes on the wire.
type Message struct {
	Class
	Raw []byte
}

// Own returns this project's message for each class, in the order of the sections.
func Own() []Message {
	var all []Message
	for _, c := range classes {
		all = append(all, Message{c, own[c.Name].render(c.Name)})
	}
	return all
}

// Published returns the messages of RFC 4475 in the order of [Own]. Their .dat
// files are in dir or in its subfolder rfc4475. A missing file is an error, and
// so is a file that belongs to no class.
func Published(dir string) ([]Message, error) {
	if dir == "" {
		return nil, errors.New("read the messages of RFC 4475: no folder given; run make conformance CORPUS=DIR")
	}
	sub := filepath.Join(dir, "rfc4475")
	if info, err := os.Stat(sub); err == nil && info.IsDir() {
		dir = sub
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("read the messages of RFC 4475: %w", err)
	}
	var all []Message
	known := map[string]bool{}
	for _, c := range classes {
		raw, err := os.ReadFile(filepath.Join(dir, c.File+".dat"))
		if err != nil {
			return nil, fmt.Errorf("read the message of RFC 4475 §%s: %w", c.Section, err)
		}
		all = append(all, Message{c, raw})
		known[c.File+".dat"] = true
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".dat" && !known[e.Name()] {
			return nil, fmt.Errorf("read the messages of RFC 4475: %s has no expected outcome", filepath.Join(dir, e.Name()))
		}
	}
	return all, nil
}
