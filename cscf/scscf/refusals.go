package scscf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/role"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/transaction"
)

// Refusal says why a phone of a subscriber was not let in.
type Refusal = role.Refusal

// The ways in which AKA fails, each with its step and remedy.
const (
	causeMAC        = "its SIM rejects the MAC of the 401: K or OPc does not match the SIM; correct them at the HSS, and check that OP is not entered as OPc"
	causeRES        = "its response to the 401 is wrong: its SIM keys do not match the subscriber's; correct K and OPc at the HSS"
	causeResync     = "its SIM rejected the SQN of the 401, and the 401 after the resynchronisation is unanswered; switch flight mode on and off"
	causeResyncLoop = "the SIM keeps asking for resynchronisation after each 401; set the SQN at the HSS above the SIM's (403)"
)

func assignedElsewhere() *refusal {
	return refuse(504, "", "the user has just been assigned to another S-CSCF")
}

func hssFailed(err error) *refusal { return refuse(504, "", "the HSS query failed: %v", err) }

// reject records a refusal for a subscriber and sends the response.
func (c *CSCF) reject(r *transaction.Request, impi string, no *refusal) {
	c.recordRefusal(impi, fmt.Sprintf("%s (%d)", no.Cause, no.Status))
	r.Reply(no.Status, no.Reason, no.Edit)
}

// recordRefusal records the cause of a refusal; an empty impi is no subscriber.
func (c *CSCF) recordRefusal(impi, cause string) {
	if impi != "" {
		c.refusals.Put(impi, Refusal{At: time.Now(), Why: cause})
	}
}

// reportHSSRefusal reports whether err is an outside HSS's refusal, and then records, counts and logs it.
func (c *CSCF) reportHSSRefusal(impi string, err error) bool {
	refusal, refused := errors.AsType[*hss.Refusal](err)
	if !refused {
		return false
	}
	c.recordRefusal(impi, refusal.Error())
	c.counters.Inc("register_refused_by_hss")
	if c.quiet() {
		c.log.Warn("the HSS refuses a user that it had accepted; check the subscriber there", "user", impi, "answer", refusal.Answer)
	}
	return true
}

// subscriberOf returns the IMPI that has a public identity, or "". It serves
// refusals that come before the HSS has answered.
func (c *CSCF) subscriberOf(impu string) string {
	sub, _ := c.core.State().SubscriptionByIdentity(impu)
	return sub.IMPI
}

// claimant is subscriberOf, also for an outside HSS's user who is not stored.
func (c *CSCF) claimant(q hss.MultimediaAuth) string {
	return cmp.Or(c.subscriberOf(q.IMPU), hss.ClaimedIMPI(q.IMPI, q.IMPU, c.cfg.Domain))
}

// Refused implements role.Refuser. The stored contacts count as successful
// registrations too, so a failover does not bring an outdated refusal back.
func (c *CSCF) Refused(impi string) Refusal {
	last := c.refusals.Refused(impi)
	c.users.mu.RLock()
	defer c.users.mu.RUnlock()
	if at := c.users.user(impi).lastRegistered(); at.After(last.At) {
		return Refusal{At: at}
	}
	return last
}

// lastRegistered returns when a contact was last added or refreshed; zero
// without contacts.
func (u *user) lastRegistered() time.Time {
	if len(u.Contacts) == 0 {
		return time.Time{}
	}
	return slices.MaxFunc(u.Contacts, registration.BySince).Since
}

// recordForeignRealm records a refusal if a phone has answered a challenge, but
// for none of the subscriber's realm.
func (c *CSCF) recordForeignRealm(p proof) {
	if i := slices.IndexFunc(p.creds, func(cred digest.Credentials) bool { return cred.Response != "" }); i >= 0 && p.known && p.chosen() < 0 {
		c.recordRefusal(p.answer.IMPI, fmt.Sprintf("the credentials are for the realm %.100q, not %q", p.creds[i].Realm, p.answer.Realm))
	}
}

// recordUnknownIdentity records a refusal if the user name of a REGISTER is a
// subscriber's, and its public identity is no subscriber's.
func (c *CSCF) recordUnknownIdentity(username, impu string) {
	if !strings.Contains(username, "@") {
		username += "@" + c.cfg.Domain
	}
	if sub, ok := c.core.State().Subscription(username); ok && c.subscriberOf(impu) == "" {
		c.recordRefusal(sub.IMPI, fmt.Sprintf("the phone registers as %.100q, which is not an identity of the subscriber", impu))
	}
}

// credentialsCause returns why credentials were judged wrong.
func (c *CSCF) credentialsCause(p proof, cred digest.Credentials) string {
	switch {
	case !slices.Contains([]digest.Algorithm{digest.MD5, digest.SHA256, digest.AKAv1MD5}, cred.Algorithm):
		return fmt.Sprintf("the credentials have the algorithm %.40q, which is not supported", cred.Algorithm)
	case cred.Algorithm == digest.AKAv1MD5 && p.answer.Vector == nil:
		return "the phone authenticates with a SIM, and the subscriber has no SIM keys"
	case cred.QOP == "" && cred.AUTS == "" && !c.cfg.WithoutQOP:
		return "the credentials have no qop, and sip.digest_without_qop is false"
	}
	return p.wrong(cred)
}

// wrong says what is wrong with credentials that a subscriber's phone sent.
func (p proof) wrong(cred digest.Credentials) string {
	a, alg := p.answer, string(cred.Algorithm)
	short := !strings.Contains(cred.Username, "@") && cred.Username != a.IMPI
	switch {
	case a.Accepts(cred.Username) && cred.Algorithm == digest.AKAv1MD5:
		return causeRES
	case !a.Accepts(cred.Username), !short && cred.Username != a.IMPI: // a hash is bound to the letter case
		return fmt.Sprintf("it gives the user name %q for authentication, not %q", cred.Username, a.IMPI)
	case !a.Offers(alg):
		return fmt.Sprintf("it answers with %s, for which the subscriber has no password", alg)
	case short && a.ShortHA1[alg] == "", !short && a.HA1[alg] == "":
		return fmt.Sprintf("no hash is stored for the user name %q, or the password is wrong; set it again with 'bellwether subscriber password'", cred.Username)
	}
	return "its password is wrong"
}
