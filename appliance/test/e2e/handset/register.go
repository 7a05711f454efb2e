package handset

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"

	"bellwether/appliance/test/e2e"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

const (
	lifetime = "600000" // seconds, of registrations and subscriptions
	features = `;+g.3gpp.icsi-ref="urn%3Aurn-7%3A3gpp-service.ims.icsi.mmtel";+g.3gpp.smsip`
)

// Register authenticates and returns the new set. A registered handset authenticates anew.
func (h *Handset) Register() *Set {
	h.t.Helper()
	set, err := h.Solve(h.AskForChallenge().Expect(401))
	must(h.t, err)
	ok := h.Authenticate(set).Expect(200)
	h.locked(func() { h.current = set })
	h.registered(ok)
	return set
}

// AskForChallenge sends a REGISTER with an empty response: the first step of Register.
func (h *Handset) AskForChallenge() *Transaction {
	h.authorization = h.credentials("", "")
	h.offered = h.offered.next()
	return h.register(h.current, lifetime)
}

// Solve gives a 401 to the SIM, and returns its error or the temporary set; nil without IPsec.
func (h *Handset) Solve(challenge Message) (*Set, error) {
	h.t.Helper()
	header, _ := challenge.Value(sipmsg.WWWAuthenticate)
	_, params, err := sipmsg.ParseAuth(header)
	must(h.t, err)
	nonce, _ := params.Value("nonce")
	_, hasCK := params.Value("ck")
	_, hasIK := params.Value("ik")
	random, autn, isAKA := digest.OpenAKANonce(nonce)
	if !isAKA || hasCK || hasIK {
		h.t.Fatalf("want an AKA challenge without keys (TS 24.229 §5.2.2.2), got:\n%s", challenge.Bytes())
	}
	answer, _, err := h.sim.Challenge(random, autn)
	if err != nil {
		h.authorization = h.credentials(nonce, "")
		return nil, err
	}
	e2e.AddSecrets(hex.EncodeToString(answer.CK[:]), hex.EncodeToString(answer.IK[:]))
	c := digest.Credentials{Algorithm: digest.MD5, Nonce: nonce, URI: h.registration.Target, QOP: "auth", NC: "00000001", CNonce: rand.Text()}
	response := c.Expected("REGISTER", digest.HA1(digest.MD5, h.IMPI(), h.Domain, string(answer.RES)))
	h.authorization = h.credentials(nonce, response) + fmt.Sprintf(",algorithm=AKAv1-MD5,qop=auth,nc=%s,cnonce=%q", c.NC, c.CNonce)
	if len(h.Offer) == 0 {
		return nil, nil
	}
	set, err := h.choose(challenge.Message)
	if err != nil {
		h.t.Fatalf("%v:\n%s", err, challenge.Bytes())
	}
	set.CK, set.IK = answer.CK, answer.IK
	return set, nil
}

// Authenticate installs a temporary set, and answers the challenge over it.
//
// The kernel keeps an old set, so that a late retransmission counts as no error there.
func (h *Handset) Authenticate(set *Set) *Transaction {
	h.t.Helper()
	if set != nil {
		h.guest.ip(h.t, "%s", set.xfrm())
		h.guest.call(h.t, "ListenUDP", h.at(set.UE.PortC), nil)
		h.locked(func() { h.sets = append(h.sets, set) })
	}
	return h.register(set, lifetime)
}

// RejectChallenge reports that Solve found a wrong MAC (TS 24.229 §5.1.1.5.3).
func (h *Handset) RejectChallenge() *Transaction {
	h.offered = h.offered.next()
	return h.register(h.current, lifetime)
}

// Refresh repeats the last credentials and offers a new set (TS 24.229 §5.1.1.4.2). It expects no challenge.
func (h *Handset) Refresh() {
	h.t.Helper()
	h.offered = h.offered.next()
	h.registered(h.register(h.current, lifetime).Expect(200))
}

// Deregister ends the registration. It expects no challenge.
func (h *Handset) Deregister() {
	h.t.Helper()
	h.offered = h.offered.next()
	h.register(h.current, "0").Expect(200)
}

// AwaitDeactivation waits until the network asks for a new registration, and then makes it, with a
// first REGISTER in clear (TS 24.229 §5.1.1.7).
func (h *Handset) AwaitDeactivation() {
	h.t.Helper()
	h.Expect("NOTIFY", "Event: reg", `event="deactivated"`)
	h.locked(func() { h.current = nil })
	h.Register()
	h.Subscribe()
}

func (h *Handset) credentials(nonce, response string) string {
	return fmt.Sprintf("Digest username=%q,realm=%q,uri=%q,nonce=%q,response=%q", h.IMPI(), h.Domain, h.registration.Target, nonce, response)
}

func (h *Handset) register(set *Set, expires string) *Transaction {
	h.registration.CSeq++
	instance := fmt.Sprintf(`;+sip.instance="<urn:gsma:imei:00000000-%s-0>"`, h.IMSI[len(h.IMSI)-6:])
	m := h.registration.NewRequest("REGISTER", h.registration.CSeq, h.contact(set)+instance+features)
	m.Add(sipmsg.Expires, expires)
	m.Add(sipmsg.Supported, "path")
	m.Add(sipmsg.Authorization, h.authorization)
	if len(h.Offer) > 0 {
		m.Add(sipmsg.SecurityClient, securityClient(h.offered, h.Offer))
	}
	return h.start(m, set)
}

// registered takes the identity and the preloaded route from a 200 (TS 24.229 §5.1.2A.1.1).
func (h *Handset) registered(ok Message) {
	h.t.Helper()
	identities, routes := slices.Collect(ok.Elements(sipmsg.PAssociatedURI)), slices.Collect(ok.Elements(sipmsg.ServiceRoute))
	if len(identities) == 0 || "<"+dialog.Contact(ok.Message)+">" != h.contact(h.current) {
		h.t.Fatalf("want P-Associated-URI and the Contact %s, got:\n%s", h.contact(h.current), ok.Bytes())
	}
	if err := h.checkRoute(routes, h.current); err != nil {
		h.t.Fatalf("Service-Route: %v", err)
	}
	identity, err := sipmsg.ParseNameAddr(identities[0])
	must(h.t, err)
	h.Identity = identity.URI
	h.routes = append([]string{fmt.Sprintf("<sip:%v;lr>", h.uplink(h.current, 0).Remote)}, routes...)
}

func (h *Handset) contact(set *Set) string {
	if set == nil {
		return fmt.Sprintf("<sip:%s@%v>", h.IMSI, h.at(clearPort))
	}
	return fmt.Sprintf("<sip:%s@%v>", h.IMSI, h.at(serverPort))
}
