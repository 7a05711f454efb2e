package pn

import (
	"context"
	"slices"
	"time"

	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// A public number of the ring is called within it. But while its site is cut off, the provider still
// reaches that site: the call then goes out by the caller's trunk, and comes back if that fails.

// detourTimeout is how long such a call waits to learn where the callee's phones are.
const detourTimeout = time.Second

// publicDetour is a call for which the dial plan has both a user and a trunk.
type publicDetour struct {
	pn       *PN
	job      *job
	invite   *sipmsg.Message // for the user
	caller   string
	decision dialplan.Decision // over trunks
	sites    dialplan.Sites
}

// start takes the way that leads to the callee.
func (d publicDetour) start() {
	p := d.pn
	callee := p.Directory.Identity(d.invite.RequestURI())
	go func() {
		ctx, cancel := context.WithTimeout(p.ctx, detourTimeout)
		defer cancel()
		reachable := p.Directory.SiteOf(callee) == d.sites.SiteOf(d.sites.Self) || p.Directory.HasReachablePhone(ctx, callee)
		p.post(func() {
			switch {
			case d.job.r.Finished():
			case reachable:
				d.withinRing()
			default:
				d.overTrunks()
			}
		})
	}()
}

func (d publicDetour) withinRing() {
	d.pn.setStage(d.invite, terminating)
	d.pn.route(d.job, d.invite)
}

func (d publicDetour) overTrunks() {
	m := d.invite.Clone()
	asOutgoing(d.pn.Directory.State(), m, d.caller)
	h := d.pn.newHunt(d.job, m, d.decision, d.sites)
	h.otherwise = d.withinRing
	h.next()
}

// calleeRefuses reports whether a final response is the callee's own, or follows the caller's CANCEL.
func calleeRefuses(resp *sipmsg.Message) bool {
	return slices.Contains([]int{486, 487, 600, 603}, resp.Status())
}
