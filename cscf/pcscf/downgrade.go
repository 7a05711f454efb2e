package pcscf

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// While IPsec is on, nothing outside a handset's set may stand in for it. What may come from
// outside has a seal, which every P-CSCF can check without state.

const (
	sealParam = "seal"
	sealSize  = 10 // bytes

	ipsecRequired = "it registers with its SIM without IPsec (no usable Security-Client); switch IPsec on in its IMS settings and any SIP ALG off, or add its IMSI to the setting " + ipsec.OptionalSetting
)

func (c *CSCF) ipsecOn() bool {
	st := c.core.State()
	mode, _ := st.Setting(ipsec.ModeSetting)
	return ipsec.Enabled(mode)
}

// needsIPsec reports whether a REGISTER may use a SIM only with IPsec. It need not if the operator
// has excepted every private identity that it could register: its user names, and the owner of aor.
func (c *CSCF) needsIPsec(register *sipmsg.Message, aor string) bool {
	optional, _ := c.core.State().Setting(ipsec.OptionalSetting)
	if on := c.ipsecOn(); !on || optional == "" {
		return on
	}
	sims := ipsec.OptionalFor(optional)
	listed := func(username string) bool {
		impi := hss.ClaimedIMPI(username, aor, c.cfg.Domain)
		return slices.ContainsFunc(sims, func(sim string) bool { return sim == impi || sim == strings.TrimSuffix(impi, "@"+c.cfg.Domain) })
	}
	for v := range register.Values(sipmsg.Authorization) {
		if cred, err := digest.Parse(v); err == nil && cred.Username != "" && !listed(cred.Username) {
			return true
		}
	}
	first, _ := firstCredentials(register)
	return !listed(c.handsetIMPI(aor, first.Username))
}

func isAKAChallenge(value string) bool {
	_, params, _ := sipmsg.ParseAuth(value) // a malformed one has no parameters
	algorithm, _ := params.Value("algorithm")
	return strings.EqualFold(algorithm, string(digest.AKAv1MD5))
}

// admitWithoutIPsec is agree for a REGISTER that makes no agreement. A SIM is refused even over
// TLS, to which AKA is not bound: the challenge could be passed on to a handset (RFC 4169).
func (c *CSCF) admitWithoutIPsec(r *transaction.Request, m *sipmsg.Message, reg *registration) bool {
	if !c.ipsecOn() {
		return true
	}
	for v := range m.Values(sipmsg.Authorization) {
		if cred, err := digest.Parse(v); err == nil && cred.Algorithm == digest.AKAv1MD5 && c.needsIPsec(r.Message, reg.aor) {
			r.ReplyStateless(c.requireIPsec(r.Message, reg), "", addRequirement)
			return false
		}
	}
	return true
}

// challengeWithoutIPsec edits a 401 that makes no set: its AKA challenge is removed.
// If no challenge is left, m becomes the refusal.
func (c *CSCF) challengeWithoutIPsec(r *transaction.Request, m *sipmsg.Message, reg *registration) {
	if !c.needsIPsec(r.Message, reg.aor) {
		return
	}
	values := slices.Collect(m.Values(sipmsg.WWWAuthenticate))
	m.Remove(sipmsg.WWWAuthenticate)
	for _, v := range values {
		if !isAKAChallenge(v) {
			m.Add(sipmsg.WWWAuthenticate, v)
		}
	}
	if _, left := m.Value(sipmsg.WWWAuthenticate); !left {
		*m = *m.Response(c.requireIPsec(r.Message, reg), "", "")
		addRequirement(m)
	}
}

// requireIPsec records the refusal of a REGISTER, and returns its status (RFC 3329 §2.3.2).
func (c *CSCF) requireIPsec(register *sipmsg.Message, reg *registration) (status int) {
	cred, _ := firstCredentials(register)
	c.counters.Inc("ipsec_required")
	c.noteHandset(reg.aor, cred.Username, time.Now(), ipsecRequired)
	if supports(register, secAgree) {
		return 494
	}
	return 421
}

func addRequirement(refusal *sipmsg.Message) {
	refusal.Add(sipmsg.Require, secAgree)
	refusal.Add(sipmsg.SecurityServer, ipsec.Mechanisms)
}

// waySeal binds the Vias of the core to the address of a protected flow, or to any clear flow.
func (c *CSCF) waySeal(m *sipmsg.Message, flow sipmsg.Flow) string {
	var handset netip.Addr
	if flow.Protected() {
		handset = flow.Remote.Addr()
	}
	texts := []string{handset.String(), m.CallID()}
	for element := range m.Elements(sipmsg.ViaHeader) {
		via, _ := sipmsg.ParseVia(element)
		texts = append(texts, strings.ToLower(via.Branch()))
	}
	mac := hmac.New(sha256.New, c.core.State().Secret())
	mac.Write(fmt.Appendf(nil, "p-cscf way %q", texts))
	return hex.EncodeToString(mac.Sum(nil)[:sealSize])
}

// sealWay marks the S-CSCF's Via in a request for a phone. Our own is gone when Stray sees the response.
func (c *CSCF) sealWay(m *sipmsg.Message, flow sipmsg.Flow) {
	if !c.ipsecOn() {
		return
	}
	if via, ok := m.TopVia(); ok {
		m.ReplaceTop(sipmsg.ViaHeader, via.String()+";"+sealParam+"="+c.waySeal(m, flow))
	}
}

// bypassesIPsec reports, and counts, a phone's response without a transaction that has not come
// the way of its request. via is its first.
func (c *CSCF) bypassesIPsec(m *sipmsg.Message, via sipmsg.Via, from transaction.Peer) bool {
	got, _ := via.Params.Value(sealParam)
	if from.Group != 0 || !c.ipsecOn() || hmac.Equal([]byte(strings.ToLower(got)), []byte(c.waySeal(m, from.Flow))) {
		return false
	}
	c.counters.Inc("ipsec_bypassed")
	return true
}
