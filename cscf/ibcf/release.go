package ibcf

import (
	"slices"

	"bellwether/cscf/role"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Release carries out the order of a query, and blocks until then.
func (b *IBCF) Release(q release.Query) (r release.Result, err error) {
	var calls []*call
	o := q.Order
	b.calls.eachActive(func(c *call) {
		id := release.Listed(c.CallID)
		listed := c.listed
		if len(listed) == 0 {
			listed = []string{id}
		} else if slices.Contains(listed, o.CallID) {
			id = o.CallID
		}
		switch {
		case !o.Selects(id, []string{c.User}, []string{c.Channel.Trunk}):
		case c.Emergency && !o.Emergency:
			r.Emergency = append(r.Emergency, listed...)
		default:
			r.Ended, calls = append(r.Ended, listed...), append(calls, c)
		}
	})
	if o.DryRun {
		return r, nil
	}
	done := make(chan error, len(calls))
	for _, c := range calls {
		b.env.Do(c.CallID, func(l *transaction.Layer, err error) {
			if err == nil && !c.ended() {
				b.release(l, c, o.Cause)
			}
			done <- err
		})
	}
	for i := 0; i < len(calls) && err == nil; i++ {
		select {
		case err = <-done:
		case <-b.ctx.Done():
			err = role.ErrNotServing
		}
	}
	return r, err
}

// release ends a call on both sides of the border, whether it rings, is established, or is being transferred.
func (b *IBCF) release(l *transaction.Layer, c *call, cause string) {
	b.env.Log.Info("end a call", "call", release.Listed(c.CallID), "cause", cause)
	c.Cause = cause
	b.abortReplacement(l, c)
	if t := c.Transfer; t != nil {
		if r := pendingRequest(l, c.Legs[t.Target].Invite.ID); r != nil {
			r.Cancel(cause)
		}
	}
	if c.Status == 0 {
		c.Status = 487
		if r := pendingRequest(l, c.ID); r != nil {
			refusal := r.Message.Response(c.Status, "", "")
			refusal.Add(sipmsg.ReasonHeader, cause)
			r.Cancel(cause)
			b.hunt(r, c).refuse(refusal)
		}
	}
	b.hangUp(l, c, c.Legs...)
}
