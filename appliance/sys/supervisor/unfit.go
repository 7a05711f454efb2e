package supervisor

import "strings"

// childError is an ErrStart in the words of the child.
type childError string

func (e childError) Error() string { return string(e) }
func (childError) Unwrap() error   { return ErrStart }

// lastError returns the error with which a child's output ends.
func (e Exit) lastError() (string, bool) {
	if len(e.Output) == 0 {
		return "", false
	}
	return strings.CutPrefix(e.Output[len(e.Output)-1], "bellwether: ")
}
