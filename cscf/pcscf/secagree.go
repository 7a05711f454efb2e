package pcscf

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A protected refresh is challenged two days after the last authentication, or sooner if the
// next refresh would come so late that the SIM asks for resynchronisation (TS 33.102 §C.2.1).
const (
	reauthenticateAfter  = 48 * time.Hour
	reauthenticateBefore = 72 * time.Hour
)

// What the operator is told of a handset.
const (
	noESP = "401 sent, no ESP came; check K and OPc, that firewalls pass IP protocol 50, and that no node has the alarm ipsec_unavailable"

	ipsecOff = "it requires IPsec (sec-agree), which is off; run 'bellwether settings set ipsec.mode on'"
)

// reasons tell two refusals from a 403 for wrong credentials.
var reasons = map[string]string{"ipsec_nat": "IPsec Cannot Pass NAT", "ipsec_wrong_identity": "Identity Does Not Match IPsec"}

var dropCauses = map[ipsec.Drop]string{
	ipsec.WrongICV:    "its ESP has a wrong ICV, so its keys differ from those of the HSS; check K and OPc",
	ipsec.Malformed:   "its ESP cannot be decrypted; try 'bellwether settings set ipsec.mode null'",
	ipsec.WrongSource: "its ESP comes from another address than its REGISTER; remove the NAT between the UPF and the P-CSCF",
	ipsec.WrongPorts:  "its ESP carries other ports than it has negotiated; restart the handset",
	ipsec.ClearText:   "it sends to the protected port without ESP; switch IPsec on in its IMS settings",
}

// noteHandset is noteRefusal that also serves for a subscriber whom only an outside HSS knows.
func (c *CSCF) noteHandset(aor, username string, at time.Time, why string) {
	if impi := c.handsetIMPI(aor, username); !c.refusals.Refused(impi).At.After(at) {
		c.refusals.Put(impi, role.Refusal{At: at, Why: why})
	}
}

func (c *CSCF) handsetIMPI(aor, username string) string {
	if sub, ok := c.core.State().SubscriptionByIdentity(aor); ok {
		return sub.IMPI
	}
	return hss.ClaimedIMPI(username, aor, c.cfg.Domain)
}

// ipsecMode is the setting as it applies to a flow. Sets that exist outlast the setting.
func (c *CSCF) ipsecMode(flow sipmsg.Flow) string {
	st := c.core.State()
	mode, _ := st.Setting(ipsec.ModeSetting)
	switch {
	case ipsec.Enabled(mode) && (flow.Transport == sipmsg.UDP || flow.Transport == sipmsg.TCP):
		return mode
	case flow.Protected():
		return ipsec.On
	}
	return ipsec.Off
}

func isSecAgree(option string) bool { return strings.EqualFold(option, secAgree) }

// unsupportedBy is unsupported for a request whose flow may allow the security agreement.
func (c *CSCF) unsupportedBy(r *transaction.Request) string {
	list := unsupported(r.Message)
	if list == "" || c.ipsecMode(r.From.Flow) == ipsec.Off {
		return list
	}
	return strings.Join(slices.DeleteFunc(strings.Split(list, ", "), isSecAgree), ", ")
}

// withoutSecAgree removes the option that concerns only the first hop (RFC 3329 §2.3.1).
func withoutSecAgree(m *sipmsg.Message) {
	for _, h := range [...]sipmsg.Header{sipmsg.Require, sipmsg.ProxyRequire} {
		if _, ok := m.Value(h); !ok {
			continue
		}
		if options := slices.Collect(m.Elements(h)); slices.ContainsFunc(options, isSecAgree) {
			m.Remove(h)
			if options = slices.DeleteFunc(options, isSecAgree); len(options) > 0 {
				m.Add(h, strings.Join(options, ", "))
			}
		}
	}
}

// firstCredentials returns the first digest credentials of a REGISTER, and their header value.
func firstCredentials(m *sipmsg.Message) (digest.Credentials, string) {
	for v := range m.Values(sipmsg.Authorization) {
		if cred, err := digest.Parse(v); err == nil && len(cred.Username) <= maxIdentity {
			return cred, v
		}
	}
	return digest.Credentials{}, ""
}

// agree applies the security agreement to m, the outgoing form of a REGISTER (TS 24.229
// §5.2.2.2). If it refuses the REGISTER, it answers and returns false.
//
// Only the answer to the challenge that made a set goes on, and only over that set. Any other
// response is removed, so that the S-CSCF challenges, unless the REGISTER is marked as protected.
func (c *CSCF) agree(r *transaction.Request, m *sipmsg.Message, reg *registration, stays bool) bool {
	in, flow := r.Message, r.From.Flow
	_, offers := in.Value(sipmsg.SecurityClient)
	requires := unsupported(in) != "" // any other option has been refused
	if !offers && !requires && !flow.Protected() || c.ipsecMode(flow) == ipsec.Off {
		return c.admitWithoutIPsec(r, m, reg)
	}
	now := time.Now()
	cred, authorization := firstCredentials(m)
	refuse := func(status int, event, why string, edit func(*sipmsg.Message)) bool {
		c.counters.Inc(event)
		c.noteHandset(reg.aor, cred.Username, now, why)
		r.ReplyStateless(status, reasons[event], edit)
		return false
	}
	a, known := c.sas.use(flow, now)
	known = known && a.AOR == reg.aor
	client := ipsec.Hash(in.Elements(sipmsg.SecurityClient))
	simRefuses := cred.Nonce != "" && (cred.AUTS != "" || cred.Response == "")
	if simRefuses && !c.sas.rejected(flow.Remote.Addr(), cred.Nonce) && known && cred.AUTS == "" {
		simRefuses = false // a refresh with the nonce of its last authentication
	}
	offer, err := ipsec.Choose(in.Elements(sipmsg.SecurityClient), c.ipsecMode(flow))
	via, _ := in.TopVia()
	own, notAddress := netip.ParseAddr(strings.Trim(via.Host, "[]"))
	nat := notAddress == nil && own.Unmap() != flow.Remote.Addr().WithZone("")
	protected := false
	switch {
	case known && a.Username != "" && authorization != "" && cred.Username != a.Username:
		return refuse(403, "ipsec_wrong_identity", fmt.Sprintf("it registers as %.100q over the security associations of %.100q", cred.Username, a.Username), nil)
	case known && a.temporary != nil && (client != a.temporary.client || !a.Set.Verifies(in.Elements(sipmsg.SecurityVerify))):
		return refuse(494, "ipsec_verify_failed", "its Security-Verify or Security-Client differs from what was negotiated; switch off any SIP ALG on the way",
			func(resp *sipmsg.Message) { resp.Add(sipmsg.SecurityServer, a.Set.SecurityServer()) })
	case known && a.temporary != nil:
		protected = cred.Nonce == a.temporary.nonce && cred.Response != "" && !simRefuses
	case known && !simRefuses && (!stays || reg.id == a.Binding) && c.refreshes(a, flow, now, stays, cred):
		protected, reg.sender = true, a.Binding
	case !flow.Protected() && !requires && cred.Algorithm != digest.AKAv1MD5 && (err != nil || nat || cred.Response != "" && !simRefuses):
		return c.admitWithoutIPsec(r, m, reg) // with a password
	case nat:
		return refuse(403, "ipsec_nat", fmt.Sprintf("it is behind a NAT (%s arrives as %s), which ESP cannot pass; route the ims APN without NAT", own, flow.Remote.Addr()), nil)
	case errors.Is(err, ipsec.ErrNoMechanism):
		return refuse(494, "ipsec_no_mechanism", "its Security-Client has "+err.Error(), nil)
	case err != nil:
		return refuse(400, "ipsec_malformed", "its Security-Client has "+err.Error(), nil)
	}
	if simRefuses {
		// TS 24.229 §5.1.1.5.3 asks for no algorithm, without which this would be a wrong password.
		// The AUTS proves itself, and a response beside it could be a copied one.
		authorization = dropAuthParams(authorization, "algorithm", "response") + `, response="", algorithm=` + string(digest.AKAv1MD5)
	}
	answers := protected && a.temporary != nil
	setAuthorization(m, authorization, answers || simRefuses, protected)
	reg.requiresIPsec = requires || flow.Protected()
	reg.unprotected = !protected && reg.requiresIPsec
	if err == nil {
		reg.offer = &association{
			Set: ipsec.Set{
				Local: flow.Local.Addr(), Remote: flow.Remote.Addr(), UE: offer.UE, Alg: offer.Alg, Ealg: offer.Ealg,
				PCSCF: ipsec.Endpoint{PortC: ipsec.NextClientPort(in.Elements(sipmsg.SecurityVerify)), PortS: ipsec.ServerPort},
			},
			Username: strings.Clone(cred.Username), AOR: reg.aor, Previous: ipsec.IDOf(flow),
			temporary: &challenge{client: client, arrived: now.Add(-time.Millisecond)},
		}
	}
	return true
}

// refreshes reports whether a REGISTER over an established set needs no challenge. A handset
// that sends no response asks for one.
func (c *CSCF) refreshes(a association, flow sipmsg.Flow, now time.Time, stays bool, cred digest.Credentials) bool {
	b := c.table.binding(a.Binding)
	if b == nil || !b.live(now) || !sameFlow(b.Flow, flow) {
		return false
	}
	age := now.Sub(time.UnixMilli(a.Set.Created))
	return !stays || cred.Response != "" && age < reauthenticateAfter && age+b.Expires.Sub(b.Since) < reauthenticateBefore
}

// setAuthorization leaves a REGISTER one Authorization header, with or without its response, and
// says in it whether IPsec has authenticated the sender (TS 24.229 §7.2A.2).
func setAuthorization(m *sipmsg.Message, value string, withResponse, protected bool) {
	m.Remove(sipmsg.Authorization)
	if value == "" {
		return
	}
	if value = dropAuthParams(value, "integrity-protected"); !withResponse {
		value = dropAuthParams(value, "nonce", "response", "qop", "nc", "cnonce", "auts", "algorithm") + `, nonce="", response="", algorithm=` + string(digest.AKAv1MD5)
	}
	mark := "no"
	if protected {
		mark = "yes"
	}
	m.Add(sipmsg.Authorization, value+`, integrity-protected="`+mark+`"`)
}

// offerIPsec makes a temporary set of the keys in a 401, and offers it to the handset.
func (c *CSCF) offerIPsec(r *transaction.Request, m *sipmsg.Message, reg *registration) {
	a := reg.offer
	reg.offer = nil
	values := slices.Collect(m.Values(sipmsg.WWWAuthenticate))
	switch i := slices.IndexFunc(values, a.takeKeys); {
	case i < 0 && !reg.requiresIPsec:
		return
	case i < 0: // nobody learns who has a SIM
		v := hss.DecoyVector()
		decoy := digest.AKAChallenge(c.realm(a.AOR), v.RAND, v.AUTN, v.CK, v.IK, false)
		a.temporary.heard = a.takeKeys(decoy)
		m.Set(sipmsg.WWWAuthenticate, decoy)
		c.noteHandset(a.AOR, a.Username, a.temporary.arrived, "it requires IPsec, and the HSS has no SIM keys for it; enter its K and OPc")
	case reg.requiresIPsec:
		m.Set(sipmsg.WWWAuthenticate, values[i]) // a password makes no keys
	}
	m.Set(sipmsg.SecurityServer, c.sas.addTemporary(a, time.Now()).SecurityServer())
	r.Follow(func(p transaction.Peer) transaction.Peer { // behind the set through the front, not by the fast path
		p.Flow = mixingTransports(p.Flow)
		return p
	})
}

// takeKeys reads an AKA challenge, and reports whether it is one.
func (a *association) takeKeys(value string) bool {
	_, params, _ := sipmsg.ParseAuth(value) // a malformed one has no parameters
	var ck, ik []byte
	for name, v := range params.All() {
		switch strings.ToLower(name) {
		case "ck":
			ck, _ = hex.DecodeString(v) // the length tells
		case "ik":
			ik, _ = hex.DecodeString(v)
		case "nonce":
			a.temporary.nonce = strings.Clone(v)
		}
	}
	return copy(a.Set.CK[:], ck) == len(a.Set.CK) && copy(a.Set.IK[:], ik) == len(a.Set.IK)
}
