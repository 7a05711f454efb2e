package pn

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// A PN is a keeper of each user who has registered through it, and of every attendant. The owner
// stays the authority, and sends it each change. So the PN connects its own phones without a word
// to another PN, and while it is cut off it stands in for the owner.

// copyLifetime is for how long after a user's last registration through a PN that keeps its copy.
const copyLifetime = 90 * 24 * time.Hour

// servesAlone reports whether this PN stands in for the owner of a key: it is an ordinary node
// without a super node, or has not rejoined the ring yet, or the owner does not answer. A super
// node that is cut off becomes the owner of every key.
func (p *PN) servesAlone(key string) bool {
	c := p.ring.Copy(key)
	return c.CutOff && (c.Kept || p.serving.Load() && strings.HasPrefix(key, kv.BlobPrefix))
}

// localAccount returns this PN's copy of a user, if a stage needs no more than that.
func (p *PN) localAccount(j *job, m *sipmsg.Message, s stage, aor string) (account, bool) {
	if _, named := p.credentials(m, sipmsg.ProxyAuthorization); s == originating && anonymous(aor) && !named {
		return account{aor: aor}, true // whose challenge any PN can send
	}
	records, kept := p.copyOf(aor)
	if !kept {
		return account{}, false
	}
	switch a := readAccount(aor, records); s {
	case originating:
		event := notifier.EventOf(m)
		ownersEvent := m.Method() == "SUBSCRIBE" && (event == notifier.RegEvent || event == notifier.SummaryEvent)
		return a, j.r != nil && j.r.From.Group == 0 && a.password != nil && !ownersEvent && !p.contradicts(m, sipmsg.ProxyAuthorization, a)
	case terminating, afterCluster, toPhones:
		return a, slices.ContainsFunc(a.contacts, p.holdsFlow) || servicesIn(a.records).Attendant
	case inDialog:
		return a, true
	}
	return account{}, false
}

func (p *PN) holdsFlow(c registration.Contact) bool { return readToken(c.Path[0]).PN == p.self }

// contradicts reports whether a request has another password than a copy. Only the owner may refuse that.
func (p *PN) contradicts(m *sipmsg.Message, h sipmsg.Header, a account) bool {
	c, answered := p.credentials(m, h)
	if !answered {
		return false
	}
	ha1, _ := a.ha1(c.Algorithm, c.Username)
	return p.digest.CheckFrom("", c, m.Method(), ha1, new(digest.Uses), time.Now()) == digest.Wrong
}

// updateOwner reports whether an owner has refused a phone of this PN for a password that the copy has, and
// then has the two compared at once. A new owner in a partition may lack the user; or else the copy is outdated.
func (p *PN) updateOwner(j *job, resp *sipmsg.Message) bool {
	if resp.Status() < 400 || resp.Reason() != sipmsg.WrongCredentials || !isPhone(j.r.From) || j.caller != "" {
		return false
	}
	m, s, h := j.r.Message, originating, sipmsg.ProxyAuthorization
	if m.Method() == "REGISTER" {
		s, h = registrar, sipmsg.Authorization
	}
	aor := p.userOf(s, m)
	records, kept := p.copyOf(aor)
	if _, answered := p.credentials(m, h); !answered || !kept || p.contradicts(m, h, readAccount(aor, records)) {
		return false
	}
	p.ring.PutCopy(aor, nil, func(error) {}) // the next refusal repeats it
	return true
}

// keeperOf returns the record that has the PN of a registration keep the user.
func keeperOf(c registration.Contact) chord.Record {
	return chord.Keeper(readToken(c.Path[0]).PN, copyLifetime)
}

// resumeFlows goes on with the keep-alives of the phones that were registered before a restart.
func (p *PN) resumeFlows(keys []string) {
	for _, key := range keys {
		records, _ := p.copyOf(key)
		for _, c := range readAccount(key, records).contacts {
			if t := readToken(c.Path[0]); t.PN == p.self && t.Transport == sipmsg.UDP {
				p.sockets.registered(sipmsg.Flow{Transport: t.Transport, Remote: t.Remote}, !t.Direct, 0, c.Expires)
				if !t.Direct {
					p.alg.NoteNAT(t.Remote)
				}
			}
		}
	}
}
