package scscf

import (
	"errors"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// passing holds back the responses to one request until what they promise is
// stored, and lets them pass in the order in which they came. It is used in the
// request's shard.
type passing struct {
	c       *CSCF
	waiting []*held
}

type held struct {
	m          *sipmsg.Message
	safe, lost bool
}

// pass notes a response with note and says what becomes of it. note is given a
// function for the store to call, and reports whether it will be. A response that
// another server has to promise now is given up, and does not keep those back that follow.
func (p *passing) pass(r *transaction.Request, m *sipmsg.Message, note func(safe func(error)) bool) transaction.Verdict {
	h, env := &held{m: m}, r.Layer().Env()
	waits := note(func(err error) {
		env.Post(func() {
			h.lost = p.c.withheld(err)
			h.safe = !h.lost
			p.flush(r)
		})
	})
	if !waits {
		if len(p.waiting) == 0 {
			return transaction.Pass
		}
		h.safe = true
	}
	p.waiting = append(p.waiting, h)
	return transaction.Hold
}

func (p *passing) flush(r *transaction.Request) {
	for len(p.waiting) > 0 && (p.waiting[0].safe || p.waiting[0].lost) {
		h := p.waiting[0]
		p.waiting = p.waiting[1:]
		if h.safe {
			r.Pass(h.m)
		}
	}
}

// withheld reports whether what waited for the store shall not go on: another
// one serves the group now. A store that fails otherwise does not end calls:
// they go on as long as this process does.
func (c *CSCF) withheld(err error) bool {
	if errors.Is(err, ha.ErrNotServing) {
		return true
	}
	if err != nil && c.quiet() {
		c.log.Error("store a dialog; it would not survive a restart", "err", err)
	}
	return false
}
