package scscf

import (
	"errors"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// hold keeps a response inside the process until the change that it promises is stored.
// write makes the change, and reports whether the store will call safe. A store that fails
// does not end calls: they go on as long as this process does.
func (c *CSCF) hold(l *transaction.Layer, m *sipmsg.Message, write func(safe func(error)) bool) {
	var release func(error)
	waits := write(func(err error) {
		switch {
		case errors.Is(err, ha.ErrNotServing):
			err = transaction.ErrDeposed
		case err != nil && c.quiet():
			c.log.Error("store a dialog; it would not survive a restart", "err", err)
		}
		l.Env().Post(func() { release(err) })
	})
	if waits {
		release = l.Hold(m.CallID())
	}
}
