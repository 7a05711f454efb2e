package pn

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/kv"
)

const (
	// emergencyKey has one record: the emergency numbers of the cluster, separated by spaces.
	emergencyKey     = "emergency"
	emergencyTimeout = 2 * time.Second
)

// usualEmergencyNumbers are those of a handset without a SIM (TS 22.101 §10.1.1). They apply
// while the ring knows no country. The first two always do.
var usualEmergencyNumbers = []string{"112", "911", "000", "08", "110", "118", "119", "999"}

// countryCode matches a short number behind a country code, which some phones put before every number.
var countryCode = regexp.MustCompile(`^\+\d{1,3}(\d{3})$`)

func numberOf(aor string) string {
	number, _, _ := strings.Cut(strings.TrimPrefix(aor, "sip:"), "@")
	return countryCode.ReplaceAllString(number, "$1")
}

// dialsEmergency reports whether a request is an emergency call, as far as this PN alone can tell.
func (p *PN) dialsEmergency(m *sipmsg.Message) bool {
	st, callee := p.state(), p.identity(m.RequestURI())
	always := slices.Contains(usualEmergencyNumbers[:2], numberOf(callee)) && !dialplan.Exists(st, callee)
	return isInitial(m) && (always || dialplan.IsEmergency(st, p.cfg.Home.Domain, p.inDomain(m.RequestURI())))
}

// refuseUnknown answers a request for somebody who is no subscriber.
func (p *PN) refuseUnknown(j *job, m *sipmsg.Message, a account) {
	number := numberOf(a.aor)
	answer := func(numbers []string) {
		switch phones := p.phonesInCluster(m, a.aor); {
		case slices.Contains(numbers, number):
			p.refuseEmergency(j)
		case phones != nil: // it may be an attendant or a PSI of the cluster
			p.toFlows(j, m, phones)
		case p.authoritative(a):
			p.refuse(j, 404)
		default:
			p.refuse(j, 480)
		}
	}
	switch {
	case m.Method() != "INVITE" || strings.Trim(number, "0123456789") != "":
		answer(nil)
	case p.calls == nil || slices.Contains(usualEmergencyNumbers[:2], number):
		answer(usualEmergencyNumbers)
	default:
		go func() {
			ctx, cancel := context.WithTimeout(p.ctx, emergencyTimeout)
			defer cancel()
			numbers := usualEmergencyNumbers
			if list, _ := p.clusterEmergencyNumbers(ctx); list != "" {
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
	p.cfg.Log.Warn("emergency call", "caller", cmp.Or(j.caller, p.sender(m)), "to", clip(m.RequestURI()), "result", "refused with 380", "call", clip(m.CallID()))
	j.r.Reply(380, "", func(resp *sipmsg.Message) {
		emergency.SetAlternative(resp)
		p.account(j, resp)
	})
}

func (p *PN) clusterEmergencyNumbers(ctx context.Context) (string, error) {
	records, err := p.Get(ctx, emergencyKey)
	if err != nil || len(records) == 0 {
		return "", err
	}
	return string(records[0].Value), nil
}

// copyEmergencyNumbers stores the cluster's emergency numbers in the ring.
func (p *PN) copyEmergencyNumbers(ctx context.Context, st *state.State) error {
	want := strings.Join(dialplan.EmergencyForms(st, p.cfg.Home.Domain), " ")
	if have, err := p.clusterEmergencyNumbers(ctx); err != nil || have == want {
		return err
	}
	record := kv.Record{Name: "numbers"}
	if want != "" {
		record.Value = []byte(want)
	}
	return p.Put(ctx, emergencyKey, record)
}
