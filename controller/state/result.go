package state

import "fmt"

// Code classifies why a command was refused. Codes are stable.
type Code string

// The codes of refused commands.
const (
	Invalid     Code = "invalid"     // the command itself is wrong
	Exists      Code = "exists"      // what it would create is there already
	NotFound    Code = "not-found"   // what it names is not there
	Conflict    Code = "conflict"    // it contradicts something that is there
	NoWorker    Code = "no-worker"   // no worker of the kind can take the user
	Limit       Code = "limit"       // the state would grow too large
	Unsupported Code = "unsupported" // of a later version, or unreadable
	DiskFull    Code = "disk-full"   // not proposed: the log has no room for it now
)

// Error is a refusal. errors.Is matches an *Error that has the same Code and no Text.
type Error struct {
	Code Code   `cbor:"c" json:"code"`
	Text string `cbor:"t" json:"text"`
}

func (e *Error) Error() string {
	if e.Text == "" {
		return string(e.Code)
	}
	return e.Text
}

// Is reports whether target is the bare code of e.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Text == "" && t.Code == e.Code
}

// Result is what became of a command.
type Result struct {
	Index uint64  `cbor:"x" json:"index"`                     // log index at which the command took effect
	Group GroupID `cbor:"g,omitempty" json:"group,omitempty"` // PutWorker, Assign, Unassign: the group concerned
	N     int     `cbor:"n,omitempty" json:"n,omitempty"`     // things changed
	Err   *Error  `cbor:"e,omitempty" json:"error,omitempty"` // nil: done
}

// Check returns Err as an error, nil if the command was carried out.
func (r Result) Check() error {
	if r.Err == nil {
		return nil
	}
	return r.Err
}

func refuse(c Code, format string, args ...any) *Error {
	return &Error{Code: c, Text: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error { return refuse(Invalid, format, args...) }
