package pn

import (
	"context"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
)

const codeTimeout = 10 * time.Second

// applyCode stores what the feature code of an authenticated request sets, and then has it confirmed.
// The directory may still lack the users.
func (p *PN) applyCode(j *job, m *sipmsg.Message, code string) {
	call, invite := p.callOf(m), m.Clone()
	call.Caller = j.caller
	go func() {
		for _, name := range []string{call.Caller, code, reach.NumberAfter(code)} {
			_, call.State, _ = p.Directory.ListUser(call.State, name, false) // what is no name changes nothing
		}
		if reach.DialledCode(call.State, call.Domain, invite) == "" {
			p.post(func() { p.routeOn(j, m) })
			return
		}
		o := call.ApplyCode(invite, code)
		if o.Status != 0 {
			p.post(func() { p.refuse(j, o.Status) })
			return
		}
		if o.Command != nil {
			ctx, cancel := context.WithTimeout(p.ctx, codeTimeout)
			defer cancel()
			if err := p.Directory.ChangeDialPlan(ctx, []state.Command{*o.Command}, dialplan.Sites{}); err != nil {
				p.cfg.Log.Warn("store the setting of a feature code", "user", call.Caller, "err", err)
				o = reach.Outcome{Says: service.Unavailable}
			}
		}
		p.post(func() {
			if !j.r.Finished() {
				p.toMediaServer(j, m, service.AnnouncementURI(call.Domain, o.Says, o.Digits))
			}
		})
	}()
}
