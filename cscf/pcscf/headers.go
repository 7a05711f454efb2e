package pcscf

import (
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/service/reach"
	"bellwether/cscf/service/remotecontrol"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// What only the network may say (TS 24.229 §5.2.2.1, §5.2.6.3, RFC 3325 §5,
// RFC 7315 §5), and the identity that a phone asks for, which is for us alone.
// Headers that sipmsg has no name for are removed by theirs.
var (
	networkOnly = [...]sipmsg.Header{
		sipmsg.PAssertedIdentity, sipmsg.PPreferredIdentity, sipmsg.PChargingFunctionAddresses,
		sipmsg.PServedUser, sipmsg.PCalledPartyID, sipmsg.PAssociatedURI, sipmsg.PVisitedNetworkID,
		sipmsg.ServiceRoute, sipmsg.Path, sipmsg.SecurityClient, sipmsg.SecurityServer, sipmsg.SecurityVerify,
	}
	networkOnlyNamed = [...]string{
		"P-Asserted-Service", "P-Profile-Key", "P-User-Database", "P-Private-Network-Indication",
		"Feature-Caps", "Restoration-Info", "Relayed-Charge", "Service-Interact-Info", "Cellular-Network-Info",
		"Remote-Party-ID",
	}
)

// cleanRequestFromPhone removes what an untrusted phone must not say.
func cleanRequestFromPhone(m *sipmsg.Message) {
	for _, h := range networkOnly {
		m.Remove(h)
	}
	for _, name := range networkOnlyNamed {
		m.RemoveNamed(name)
	}
	private.Strip(m, private.ForALG)
	withoutNetworkProvided(m)
	withoutSecAgree(m)
	withLength(m)
}

// withLength adds the Content-Length that a stream needs (RFC 3261 §16.6 step 9), and that a
// datagram or a WebSocket message may lack.
func withLength(m *sipmsg.Message) {
	if _, ok := m.Value(sipmsg.ContentLength); !ok {
		m.Add(sipmsg.ContentLength, strconv.Itoa(len(m.Body())))
	}
}

// withoutNetworkProvided removes access information that pretends to come from
// the network (TS 24.229 §7.2A.4).
func withoutNetworkProvided(m *sipmsg.Message) {
	for v := range m.Values(sipmsg.PAccessNetworkInfo) {
		if strings.Contains(strings.ToLower(v), "network-provided") {
			m.Remove(sipmsg.PAccessNetworkInfo)
			return
		}
	}
}

// secAgree is the option tag of the security agreement (RFC 3329), by which a
// handset asks for IPsec.
const secAgree = "sec-agree"

// unsupported lists the options that a request requires of us and that nobody here
// understands (RFC 3261 §16.3 step 5); "" if there are none.
func unsupported(m *sipmsg.Message) string {
	list := slices.Collect(m.Elements(sipmsg.ProxyRequire))
	for v := range m.Elements(sipmsg.Require) {
		if isSecAgree(v) && !slices.ContainsFunc(list, isSecAgree) {
			list = append(list, v)
		}
	}
	return strings.Join(list, ", ")
}

// withoutIntegrity removes the integrity-protected parameter, by which a
// P-CSCF vouches for how a REGISTER reached it, from credentials.
func withoutIntegrity(m *sipmsg.Message) {
	var values []string
	found := false
	for v := range m.Values(sipmsg.Authorization) {
		if strings.Contains(strings.ToLower(v), "integrity-protected") {
			found = true
			v = dropAuthParams(v, "integrity-protected")
		}
		if v != "" {
			values = append(values, v)
		}
	}
	if !found {
		return
	}
	m.Remove(sipmsg.Authorization)
	for _, v := range values {
		m.Add(sipmsg.Authorization, v)
	}
}

// withoutKeys removes the keys of an AKA challenge, which are for the P-CSCF
// alone, before the challenge goes to the phone (TS 24.229 §5.2.2.2).
func withoutKeys(m *sipmsg.Message) {
	var values []string
	for v := range m.Values(sipmsg.WWWAuthenticate) {
		if v = dropAuthParams(v, "ck", "ik"); v != "" {
			values = append(values, v)
		}
	}
	m.Remove(sipmsg.WWWAuthenticate)
	for _, v := range values {
		m.Add(sipmsg.WWWAuthenticate, v)
	}
}

// dropAuthParams takes parameters out of credentials or a challenge. It is ""
// for one that cannot be read: it is of no use to anybody behind, who might
// read it differently.
func dropAuthParams(v string, names ...string) string {
	scheme, params, err := sipmsg.ParseAuth(v)
	if err != nil {
		return ""
	}
	var keep []string
	for p := range sipmsg.SplitElements(string(params)) {
		name, _, _ := strings.Cut(p, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		if !slices.Contains(names, name) {
			keep = append(keep, p)
		}
	}
	if len(keep) == 0 {
		return ""
	}
	return scheme + " " + strings.Join(keep, ", ")
}

// chargingVector makes a P-Charging-Vector with an icid for a request
// that came over a flow (TS 24.229 §7.2A.5, RFC 7315 §4.6).
func (c *CSCF) chargingVector(icid string, flow sipmsg.Flow) string {
	at := c.cfg.ServiceAddr(flow.Remote.Addr()).Addr()
	host := at.String()
	if at.Is6() {
		host = "[" + host + "]"
	}
	return "icid-value=" + icid + ";icid-generated-at=" + host + ";orig-ioi=" + c.cfg.Domain
}

// cleanTowardsPhone removes what no phone may see: charging, where the other
// phone is (RFC 7315 §5.4), and the asserted identity if its owner asked for
// privacy (RFC 3325 §7, TS 24.229 §5.2.6.4). P-Called-Party-ID is for the
// phone.
func cleanTowardsPhone(m *sipmsg.Message) {
	withLength(m)
	m.Remove(sipmsg.PAccessNetworkInfo)
	m.Remove(sipmsg.PChargingFunctionAddresses)
	m.Remove(sipmsg.PServedUser)
	m.Remove(sipmsg.PVisitedNetworkID)
	m.RemoveNamed("P-Profile-Key")
	m.RemoveNamed("P-User-Database")
	private.Strip(m, private.ForALG)
	if m.WithholdsIdentity() {
		m.Remove(sipmsg.PAssertedIdentity)
	}
}

// cleanResponseFromPhone removes what a phone must not say in a response and
// asserts who answered, where that is known (TS 24.229 §5.2.6.4.4).
func (c *CSCF) cleanResponseFromPhone(m *sipmsg.Message, answered string) {
	for _, h := range networkOnly {
		m.Remove(h)
	}
	for _, name := range networkOnlyNamed {
		m.RemoveNamed(name)
	}
	private.Strip(m, private.ForALG)
	remotecontrol.Strip(m)
	withoutNetworkProvided(m)
	withLength(m)
	if s := m.Status(); answered != "" && s > 100 && s < 300 {
		m.Add(sipmsg.PAssertedIdentity, reach.Answerer(c.core.State(), answered, m))
	}
}

// dialogForming are the methods whose requests must come back through us.
func dialogForming(method string) bool {
	return method == "INVITE" || method == "SUBSCRIBE" || method == "REFER"
}
