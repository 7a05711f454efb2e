package ibcf

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// A trunk's REFER goes on to the party in the core, which calls the target itself. The IBCF
// checks the target against the trunk's class, and writes it anew.

func (b *IBCF) referFromTrunk(r *transaction.Request, c *call, in *leg) {
	st, domain := b.env.State(), b.cfg.Home.Domain
	t, ok := st.Trunk(in.Trunk)
	if !ok || !t.AllowRefer {
		r.Reply(405, "", setAllow)
		return
	}
	referral, refusal := ua.ParseRefer(r.Message)
	switch d := dialplan.Referred(st, domain, t, userOf(referral.Target), c.CallID); {
	case refusal != 0:
		r.Reply(refusal, "", nil)
	case referral.Replaces != "":
		r.Reply(501, "Attended Transfer Not Supported", nil)
	case d.Status != 0:
		r.Reply(d.Status, d.Reason, nil)
	case in.State != confirmed || in.Peer == noLeg || c.changing():
		r.Reply(491, "", nil)
	default:
		c.Referred = &referred{Target: cmp.Or(d.Local, sipURI(d.Number, domain)), CSeq: referral.CSeq}
		b.relay(r, c, in)
	}
}

// referred is the last REFER of the trunk.
type referred struct {
	Target string
	CSeq   uint32
}

// reports tells whether a request is a NOTIFY for that REFER.
func (f *referred) reports(m *sipmsg.Message) bool {
	event, _ := m.Value(sipmsg.Event)
	return f != nil && m.Method() == "NOTIFY" && strings.HasPrefix(strings.ToLower(event), "refer")
}

// complete finishes the REFER or a NOTIFY that crosses the border. Of a NOTIFY only the status does.
func (f *referred) complete(request *sipmsg.Message) {
	switch request.Method() {
	case "REFER":
		request.Add(sipmsg.ReferTo, nameAddr("", f.Target))
	case "NOTIFY":
		status := 0
		if line := bytes.Fields(request.Body()); len(line) >= 2 {
			status, _ = strconv.Atoi(string(line[1])) // 0 is reported as 100
		}
		ua.Referral{CSeq: f.CSeq}.Report(request, min(max(status, 100), 699))
	}
}

// allowRefer tells a trunk that may transfer so.
func (b *IBCF) allowRefer(g *leg, m *sipmsg.Message) {
	if t, ok := b.env.State().Trunk(g.Trunk); ok && t.AllowRefer {
		if methods, has := m.Value(sipmsg.Allow); has {
			m.Set(sipmsg.Allow, methods+", REFER")
		}
	}
}
