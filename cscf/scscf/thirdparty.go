package scscf

import (
	"bytes"
	"crypto/rand"
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
)

// registrationChange is what has happened to an implicit registration set.
type registrationChange struct {
	profile  hss.Profile
	set      int
	was      bool      // the set was registered before
	contacts []contact // that are left; those of other sets are ignored

	request, response *sipmsg.Message // the phone's REGISTER and its 200; nil if the network made the change
}

// lifetime is how long the set stays registered.
func (ch registrationChange) lifetime(now time.Time) (longest time.Duration) {
	for _, a := range registration.Normal(ch.contacts) {
		if a.Set == ch.set {
			longest = max(longest, a.Expires.Sub(now))
		}
	}
	return longest
}

// contactsRemoved is registerAtServers for the sets that have lost their last contact
// without a REGISTER. The registrar's lock may be held.
func (c *CSCF) contactsRemoved(p hss.Profile, before, after []contact) {
	before, after = registration.Normal(before), registration.Normal(after)
	for i, a := range before {
		inSet := func(b contact) bool { return b.Set == a.Set }
		if slices.IndexFunc(before, inSet) == i && !slices.ContainsFunc(after, inSet) {
			c.registerAtServers(registrationChange{profile: p, set: a.Set, was: true})
		}
	}
}

// registerAtServers sends a third-party REGISTER to each application server whose criteria
// match (TS 24.229 §5.4.1.7). A server gets one for the set, with the first identity that has it.
func (c *CSCF) registerAtServers(ch registrationChange) {
	var told []string
	for _, id := range ch.profile.Identities {
		criteria := hss.Criteria(c.core.State(), id.URI)
		if len(criteria) == 0 || id.Set != ch.set || id.Barred {
			continue
		}
		lifetime := ch.lifetime(time.Now())
		trigger := ifc.Request{Message: ch.request, Case: ifc.Originating, Registered: true, Registration: ifc.InitialRegistration}
		switch {
		case lifetime == 0 && !ch.was:
			return
		case lifetime == 0:
			trigger.Registration = ifc.DeRegistration
		case ch.was:
			trigger.Registration = ifc.ReRegistration
		}
		if ch.request == nil {
			trigger.Message = c.thirdPartyRegister(ifc.Server{Name: "sip:" + c.cfg.Domain}, id.URI, 0, ch)
		}
		for _, criterion := range criteria {
			server := criterion.Server
			if slices.Contains(told, server.Name) || !criterion.Matches(&trigger) {
				continue
			}
			if u, err := sipmsg.ParseURI(server.Name); err == nil && !c.isMediaServer(u) {
				told = append(told, server.Name)
				c.thirdParty.add(pendingRegister{
					IMPI: ch.profile.IMPI, Identity: id.URI, Server: server.Name, Terminate: server.Terminate && lifetime > 0,
					Request: c.thirdPartyRegister(server, id.URI, lifetime, ch).Bytes(),
				})
			}
		}
	}
}

// thirdPartyRegister builds the request. Its Via is a placeholder, so that it can be parsed.
func (c *CSCF) thirdPartyRegister(server ifc.Server, identity string, lifetime time.Duration, ch registrationChange) *sipmsg.Message {
	at, _ := c.core.State().ServiceAddr(c.cfg.Group)
	self := "<sip:" + at.String() + ">"
	m := sipmsg.NewRequest("REGISTER", server.Name)
	m.Add(sipmsg.ViaHeader, "SIP/2.0/UDP "+at.String())
	m.Add(sipmsg.From, self+";tag="+rand.Text())
	m.Add(sipmsg.To, "<"+identity+">")
	m.Add(sipmsg.CallID, rand.Text())
	m.Add(sipmsg.CSeq, "1 REGISTER")
	m.Add(sipmsg.Contact, self)
	m.Add(sipmsg.Expires, strconv.Itoa(int((lifetime+time.Second-1)/time.Second)))
	m.Add(sipmsg.PAssociatedURI, "<"+strings.Join(ch.profile.Associated(ch.set), ">, <")+">")
	var parts []bodyPart
	if server.ServiceInfo != "" {
		parts = append(parts, serviceInfo(server.ServiceInfo))
	}
	if ch.request != nil {
		for _, h := range [...]sipmsg.Header{sipmsg.PAccessNetworkInfo, sipmsg.PVisitedNetworkID, sipmsg.PChargingVector} {
			for value := range ch.request.Values(h) {
				m.Add(h, value)
			}
		}
		if server.IncludeRegisterRequest {
			request := ch.request.Clone()
			request.Remove(sipmsg.Authorization) // it would allow a dictionary attack
			request.Remove(sipmsg.ProxyAuthorization)
			parts = append(parts, bodyPart{"message/sip", request.Bytes()})
		}
		if server.IncludeRegisterResponse {
			parts = append(parts, bodyPart{"message/sip", ch.response.Bytes()})
		}
	}
	setParts(m, parts)
	return m
}

type bodyPart struct {
	contentType string
	content     []byte
}

// serviceInfo is the 3GPP IM CN subsystem XML body (TS 24.229 §7.6).
func serviceInfo(text string) bodyPart {
	b := bytes.NewBufferString(xml.Header + `<ims-3gpp version="1"><service-info>`)
	_ = xml.EscapeText(b, []byte(text)) // a Buffer takes all
	b.WriteString("</service-info></ims-3gpp>\n")
	return bodyPart{"application/3gpp-ims+xml", b.Bytes()}
}

func setParts(m *sipmsg.Message, parts []bodyPart) {
	switch len(parts) {
	case 0:
		m.Set(sipmsg.ContentLength, "0")
	case 1:
		m.SetBody(parts[0].contentType, parts[0].content)
	default:
		var body []byte
		boundary := rand.Text()
		for _, p := range parts {
			body = fmt.Appendf(body, "--%s\r\nContent-Type: %s\r\n\r\n%s\r\n", boundary, p.contentType, p.content)
		}
		m.SetBody("multipart/mixed;boundary="+boundary, fmt.Appendf(body, "--%s--\r\n", boundary))
	}
}
