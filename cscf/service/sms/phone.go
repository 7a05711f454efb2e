package sms

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"bellwether/cscf/service/registration"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	featureTag = "+g.3gpp.smsip"
	inReplyTo  = "In-Reply-To"
	// callIDPrefix names the message of a delivery, so that any S-CSCF can match its RP-ACK.
	callIDPrefix = "bw-sms-%d-"
)

// centreNumber has a country code that is not assigned. A handset only shows it.
var centreNumber = pdu.NewAddress("+99900")

// Phone is a registered contact.
type Phone struct {
	registration.Contact
	Identity string // its default one
}

// IsHandset reports whether a contact has registered for SMS over IP.
func IsHandset(c registration.Contact) bool {
	value, ok := sipmsg.Params(c.Params).Value(featureTag)
	return ok && !strings.EqualFold(strings.Trim(value, `"`), "false")
}

// key differs after the phone has restarted.
func (p Phone) key() string { return p.URI + " " + p.CallID }

// candidates are the handsets, or without any the softphones; the last to register first.
func candidates(phones []Phone) []Phone {
	if handsets := slices.DeleteFunc(slices.Clone(phones), func(p Phone) bool { return !IsHandset(p.Contact) }); len(handsets) > 0 {
		phones = handsets
	}
	return slices.SortedStableFunc(slices.Values(phones), func(a, b Phone) int { return b.Since.Compare(a.Since) })
}

// origin returns the phone whose Contact is most like the first hop of a request. There must be one.
func origin(phones []Phone, m *sipmsg.Message) Phone {
	var via sipmsg.Via
	for v := range m.Elements(sipmsg.ViaHeader) {
		via, _ = sipmsg.ParseVia(v)
	}
	likeness := func(p Phone) int {
		switch u, _ := sipmsg.ParseURI(p.URI); {
		case !strings.EqualFold(u.Host, via.Host):
			return 0
		case u.Port != via.Port:
			return 1
		}
		return 2
	}
	return slices.MaxFunc(append(candidates(phones), phones...), func(a, b Phone) int { return cmp.Compare(likeness(a), likeness(b)) })
}

// message returns a MESSAGE without a body. id is that of the short message in it, or 0.
func (p Phone) message(from string, id uint64) *sipmsg.Message {
	m := sipmsg.NewRequest("MESSAGE", p.Target())
	for _, route := range p.Path {
		m.Add(sipmsg.Route, route)
	}
	m.Add(sipmsg.From, "<"+from+">;tag="+rand.Text())
	m.Add(sipmsg.To, "<"+p.Identity+">")
	m.Add(sipmsg.CallID, fmt.Sprintf(callIDPrefix, id)+rand.Text())
	m.Add(sipmsg.CSeq, "1 MESSAGE")
	m.Add(sipmsg.PAssertedIdentity, "<"+from+">")
	m.Add(sipmsg.PCalledPartyID, "<"+p.Identity+">")
	return m
}

// repliesTo returns the short message that In-Reply-To names: 0 if the header is absent or not ours.
func repliesTo(m *sipmsg.Message) (id uint64, present bool) {
	for callID := range m.Named(inReplyTo) {
		_, _ = fmt.Sscanf(callID, callIDPrefix, &id)
		present = true
	}
	return id, present
}

func (c *Centre) uri() string { return "sip:ip-sm-gw@" + c.cfg.Domain }

// relay returns the MESSAGE that carries a message of the relay layer (TS 24.341 §5.3.3.4).
func (c *Centre) relay(p Phone, id uint64, body []byte) *sipmsg.Message {
	m := p.message(c.uri(), id)
	m.AddNamed("Accept-Contact", "*;"+featureTag+";require;explicit")
	m.AddNamed("Request-Disposition", "no-fork")
	m.SetBody(pdu.ContentType, body)
	return m
}

// notSent stands for the status of a request that has not left the S-CSCF.
const notSent = 0

func (c *Centre) send(m *sipmsg.Message, done func(status int)) {
	c.cfg.Do(m.CallID(), func(l *transaction.Layer, notServing error) {
		if to, err := c.cfg.NextHop(m); err != nil || notServing != nil {
			done(notSent)
		} else {
			l.Send(m, to, done)
		}
	})
}
