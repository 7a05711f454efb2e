package scscf

import (
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// applyCode stores what a feature code sets, and then has it confirmed. half and impi are those of follow.
func (c *CSCF) applyCode(r *transaction.Request, m *sipmsg.Message, code, half, impi string) {
	o := c.callOf(m).ApplyCode(m, code)
	if o.Status != 0 {
		r.Reply(o.Status, "", nil)
		return
	}
	confirm := func(result state.Result, err error) {
		if err == nil {
			err = result.Check()
		}
		if err != nil {
			c.log.Warn("store the setting of a feature code", "user", impi, "err", err)
			o = reach.Outcome{Says: service.Unavailable}
		}
		call := c.newServiceCall(r, m, service.User{}, service.Decision{Target: service.AnnouncementURI(c.cfg.Domain, o.Says, o.Digits)})
		if call == nil || r.Finished() { // without a media server, the phone's display tells
			r.Reply(603, string(o.Says), nil)
		} else if follow, done, ok := c.follow(r, m, half, impi); ok {
			call.send(follow, done)
		}
	}
	if o.Command == nil || r.Recovered() {
		confirm(state.Result{}, nil)
		return
	}
	hss.Await(r.Layer().Env().Post, func(reply func(state.Result, error)) { c.core.Propose(*o.Command, reply) }, confirm)
}
