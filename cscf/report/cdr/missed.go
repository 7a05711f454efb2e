package cdr

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"time"
)

// MissedKind says what a line in the files of missed web calls is. A reader skips other kinds.
type MissedKind string

// The kinds.
const (
	MissedCall    MissedKind = "call"    // a web call that no agent answered
	MissedMessage MissedKind = "message" // a visitor's, with or without a call
	MissedDone    MissedKind = "done"    // an operator's mark
	MissedUndone  MissedKind = "undone"
)

// MaxMissedLine exceeds the longest message, at six bytes for each escaped character.
const MaxMissedLine = 48 << 10

// Missed is a line in the files of missed web calls. Those have their own folder and Log, so
// that billing never reads them, and their list reads no Record.
type Missed struct {
	ID   string     `json:"id"` // of a call: that of its Record
	Kind MissedKind `json:"kind"`
	Time time.Time  `json:"time"` // of a call: its start

	// A call and a message. From Name on, the visitor chose the content.
	Group    string  `json:"group,omitempty"`
	Agent    string  `json:"agent,omitempty"`     // of a direct call
	Address  string  `json:"address,omitempty"`   // of the visitor; of IPv6, the /64
	PageCall string  `json:"page_call,omitempty"` // the page's id of the call, which ties a message to it
	Name     string  `json:"name,omitempty"`
	Number   string  `json:"number,omitempty"`
	Text     string  `json:"text,omitempty"`
	Subject  string  `json:"subject,omitempty"`
	Page     string  `json:"page,omitempty"`
	Fields   []Field `json:"fields,omitempty"`

	// A call.
	CallID string  `json:"call_id,omitempty"`
	Chat   bool    `json:"chat,omitempty"`   // without audio
	Cause  string  `json:"cause,omitempty"`  // as in api.MissedCall
	Reason string  `json:"reason,omitempty"` // for people
	Waited float64 `json:"waited,omitempty"` // seconds

	// A mark.
	Of []string `json:"of,omitempty"` // the ids of calls and messages
	By string   `json:"by,omitempty"`
}

// Field is an answer in the form before a web call.
type Field struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Line returns m as a file has it, or an error if no file would take it.
func (m Missed) Line() ([]byte, error) {
	m.Time = m.Time.UTC().Truncate(time.Millisecond)
	b, err := json.Marshal(m)
	if err == nil && len(b) >= MaxMissedLine {
		err = fmt.Errorf("%w: %d bytes", ErrRecord, len(b))
	}
	return append(b, '\n'), err
}

// ParseMissed reads a line, and reports whether it is one.
func ParseMissed(line []byte) (m Missed, ok bool) {
	ok = json.Unmarshal(bytes.TrimPrefix(line, []byte("\ufeff")), &m) == nil // an editor may add a byte order mark
	return m, ok && m.ID != ""
}

// AppendMissed is Append for the log of missed web calls.
func (l *Log) AppendMissed(entries []Missed, now time.Time) error {
	return appendLines(l, entries, func(m Missed) string { return m.ID }, Missed.Line, now)
}

// endMissedLine gives a whole last line the line feed that an editor has left out, and reports
// whether it did.
func endMissedLine(f *os.File, from, end int64) bool {
	if end-from >= MaxMissedLine {
		return false
	}
	line := make([]byte, end-from)
	_, err := f.ReadAt(line, from)
	if m, ok := ParseMissed(line); err != nil || !ok || m.Kind == "" {
		return false
	}
	_, err = f.WriteAt([]byte{'\n'}, end)
	return err == nil
}
