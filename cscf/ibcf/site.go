package ibcf

import (
	"cmp"
	"net/url"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Site is a PN that hosts an IBCF. It stands for the S-CSCFs, decides each outgoing call, and
// runs only some of the trunks of its state. Of role.Env the IBCF then needs State, Propose,
// After, Group.ID, Log, Store, ServiceAddr and Do.
type Site struct {
	Core   transaction.Peer // the PN, as a group
	Trunks func() dialplan.Sites
	// ShareCallback gives a callback to the IBCFs of the other PNs. It must not block.
	ShareCallback func(trunkstatus.Callback)
}

// runs reports whether a trunk of the state is this IBCF's.
func (b *IBCF) runs(trunk string) bool { return b.cfg.Site == nil || b.cfg.Site.Trunks().Own(trunk) }

// Down reports whether the last check of a trunk has failed.
func (b *IBCF) Down(t *state.Trunk) bool { return b.status(t).State == trunkstatus.Down }

const transitParam = "transit"

// Target is the Request-URI with which a Site gives an IBCF the steps of a decision. more says
// that the Site has further ones.
func Target(domain string, d dialplan.Decision, more bool) string {
	return sipURI(cmp.Or(d.Number, d.Steps[0].Number), domain) + string(transitParams(d, more))
}

// transitParams carries steps over trunks in a URI. In a cluster that is the Route by which the
// S-CSCF returns a call from trunk to trunk.
func transitParams(d dialplan.Decision, more bool) sipmsg.Params {
	v := url.Values{}
	for _, s := range d.Steps {
		for name, value := range map[string]string{"trunk": s.Trunk, "number": s.Number, "domain": s.Domain, "caller": s.CallerID, "ring": s.Ring.String()} {
			v.Add(name, value)
		}
	}
	for name, set := range map[string]bool{"sos": d.Emergency, "abroad": d.International, "more": more} {
		if set {
			v.Set(name, "")
		}
	}
	return sipmsg.Params(";" + transitParam + "=" + url.QueryEscape(v.Encode()))
}

// Transit reads the steps in the URI of a Route or of Target; none if it has none.
func Transit(uri string) (d dialplan.Decision, more bool) {
	u, _ := sipmsg.ParseURI(uri)
	escaped, _ := u.Params.Value(transitParam)
	query, _ := url.QueryUnescape(escaped)
	v, _ := url.ParseQuery(query)
	for i := range min(len(v["trunk"]), dialplan.MaxSteps) {
		field := func(name string) string {
			if i < len(v[name]) {
				return v[name][i]
			}
			return ""
		}
		ring, _ := time.ParseDuration(field("ring"))
		d.Steps = append(d.Steps, dialplan.Step{Trunk: field("trunk"), Number: field("number"), Domain: field("domain"), CallerID: field("caller"), Ring: ring})
	}
	d.Emergency, d.International = v.Has("sos"), v.Has("abroad")
	return d, v.Has("more")
}

// decide returns the steps of an outgoing call.
func (b *IBCF) decide(m *sipmsg.Message, caller string) (d dialplan.Decision, more bool) {
	uri := firstAddress(m, sipmsg.Route).URI
	if b.cfg.Site != nil {
		uri = m.RequestURI()
	}
	if d, more = Transit(uri); len(d.Steps) == 0 && b.cfg.Site == nil {
		return dialplan.Outgoing(b.env.State(), b.cfg.Home.Domain, caller, m.RequestURI(), m.CallID()), false
	}
	d.Number = userOf(m.RequestURI())
	return d, more
}

// Exhausted reports whether an IBCF's refusal of an outgoing call leaves the call to further trunks.
func Exhausted(refusal *sipmsg.Message, last dialplan.Step, emergency bool) bool {
	switch status, reason := refusal.Status(), refusal.Reason(); {
	case status == 422, status == 487, reason == dialplan.ReasonCallLimit:
		return false
	case reason == reasonNotReplaced: // another PN may have the call
		return true
	case status == 480:
		return emergency || last.Ring > 0 || reason == reasonTrunkLimit || reason == reasonRedirected
	default:
		return emergency || trunkFailed(status) && status != 408 // that is of a callee who was alerted
	}
}

// Reason phrases.
const (
	reasonTrunkLimit  = "Trunk Call Limit Reached"
	reasonNotReplaced = "No Such Call to Replace"
	reasonRedirected  = "Redirection Not Followed"
)
