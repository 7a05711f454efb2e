package pn

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/pn/directory"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
)

// usualEmergencyNumbers are those of a handset without a SIM (TS 22.101 §10.1.1). They apply
// while the ring knows no country. The first two always do.
var usualEmergencyNumbers = []string{"112", "911", "000", "08", "110", "118", "119", "999"}

func numberOf(aor string) string {
	number, _, _ := strings.Cut(strings.TrimPrefix(aor, "sip:"), "@")
	return directory.CountryCode.ReplaceAllString(number, "$1")
}

// dialsEmergency reports whether a request is an emergency call, as far as this PN alone can tell.
func (p *PN) dialsEmergency(m *sipmsg.Message) bool {
	st, callee := p.Directory.State(), p.Directory.Identity(m.RequestURI())
	always := slices.Contains(usualEmergencyNumbers[:2], numberOf(callee)) && !dialplan.Exists(st, callee)
	return isInitial(m) && (always || dialplan.IsEmergency(st, p.cfg.Home.Domain, p.Directory.InDomain(m.RequestURI())))
}

// refuseUnknown answers a request for somebody who is no subscriber.
func (p *PN) refuseUnknown(j *job, m *sipmsg.Message, a directory.Account) {
	number := numberOf(a.AOR)
	answer := func(numbers []string) {
		switch phones := p.phonesInCluster(m, a.AOR); {
		case slices.Contains(numbers, number):
			p.refuseEmergency(j)
		case phones != nil: // it may be an attendant or a PSI of the cluster
			p.toFlows(j, m, phones)
		case p.Directory.Authoritative(a):
			p.refuse(j, 404)
		default:
			p.refuse(j, 480)
		}
	}
	switch {
	case m.Method() != "INVITE" || strings.Trim(number, "0123456789") != "":
		answer(nil)
	case !p.cfg.besideCluster() || slices.Contains(usualEmergencyNumbers[:2], number):
		answer(usualEmergencyNumbers)
	default:
		go func() {
			ctx, cancel := context.WithTimeout(p.ctx, emergencyTimeout)
			defer cancel()
			numbers := usualEmergencyNumbers
			if list, _ := p.Directory.ClusterEmergencyNumbers(ctx); list != "" {
				numbers = strings.Fields(list)
			}
			p.post(func() { answer(numbers) })
		}()
	}
}

// refuseEmergency sends a subscriber's emergency call to another network, since no trunk takes it.
func (p *PN) refuseEmergency(j *job) {
	if j.r == nil || j.r.Finished() {
		return
	}
	m := j.r.Message
	p.cfg.Log.Warn("emergency call", "caller", cmp.Or(j.caller, p.auth.sender(m)), "to", cdr.Clip(m.RequestURI()), "result", "refused with 380", "call", cdr.Clip(m.CallID()))
	j.r.Reply(380, "", func(resp *sipmsg.Message) {
		emergency.SetAlternative(resp)
		p.account(j, resp)
	})
}

const emergencyTimeout = 2 * time.Second
