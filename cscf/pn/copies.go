package pn

import (
	"slices"

	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// A PN is a keeper of each user who has registered or called through it, and of every attendant. The owner
// stays the authority, and sends it each change. So the PN connects its own phones without a word
// to another PN, and while it is cut off it stands in for the owner.

// localAccount returns this PN's copy of a user, if a stage needs no more than that.
func (p *PN) localAccount(j *job, m *sipmsg.Message, s stage, aor string) (directory.Account, bool) {
	if _, named := p.auth.credentials(m, sipmsg.ProxyAuthorization); s == originating && directory.Anonymous(aor) && !named {
		return directory.Account{AOR: aor}, true // whose challenge any PN can send
	}
	records, kept := p.Directory.CopyOf(aor)
	if !kept {
		return directory.Account{}, false
	}
	switch a := directory.ReadAccount(aor, records); s {
	case originating:
		event := notifier.EventOf(m)
		ownersEvent := m.Method() == "SUBSCRIBE" && (event == notifier.RegEvent || event == notifier.SummaryEvent)
		return a, j.r != nil && j.r.From.Group == 0 && a.Password != nil && !ownersEvent && !p.auth.contradicts(m, sipmsg.ProxyAuthorization, a)
	case terminating, afterCluster, toPhones:
		return a, slices.ContainsFunc(a.Contacts, p.Calls.HoldsFlow) || directory.ServicesIn(a.Records).Attendant
	case inDialog:
		return a, true
	}
	return directory.Account{}, false
}

// updateOwner reports whether an owner has refused a phone of this PN for a password that the copy has, and
// then has the two compared at once. A new owner in a partition may lack the user; or else the copy is outdated.
func (p *PN) updateOwner(j *job, resp *sipmsg.Message) bool {
	if resp.Status() < 400 || resp.Reason() != sipmsg.WrongCredentials || !transport.IsPhone(j.r.From) || j.caller != "" {
		return false
	}
	m, s, h := j.r.Message, originating, sipmsg.ProxyAuthorization
	if m.Method() == "REGISTER" {
		s, h = registrar, sipmsg.Authorization
	}
	aor := p.userOf(s, m)
	records, kept := p.Directory.CopyOf(aor)
	if _, answered := p.auth.credentials(m, h); !answered || !kept || p.auth.contradicts(m, h, directory.ReadAccount(aor, records)) {
		return false
	}
	p.Peers.Ring.PutCopy(aor, nil, func(error) {}) // the next refusal repeats it
	return true
}

// keeperOf returns the record that has the PN of a registration keep the user.
func keeperOf(c registration.Contact) chord.Record {
	return chord.Keeper(flowtoken.Read(c.Path[0]).PN, directory.CopyLifetime)
}

// keepCaller has the PN of a phone that calls without a registration keep the user, so that it
// learns when the password is revoked.
func (p *PN) keepCaller(j *job, m *sipmsg.Message, a directory.Account) {
	if !isInitial(m) {
		return
	}
	pn := p.self
	if j.r.From.Group != 0 {
		pn = flowtoken.Read(m.Top(sipmsg.RecordRoute)).PN
	}
	keeper := chord.Keeper(pn, directory.CopyLifetime)
	if _, kept := kv.Find(a.Records, keeper.Name); !kept && pn != "" {
		p.Directory.Write(a.AOR, []chord.Record{keeper}, func(error) {}) // the next call repeats it
	}
}

// resumeFlows goes on with the keep-alives of the phones that were registered before a restart.
func (p *PN) resumeFlows(keys []string) {
	for _, key := range keys {
		records, _ := p.Directory.CopyOf(key)
		for _, c := range directory.ReadAccount(key, records).Contacts {
			if t := flowtoken.Read(c.Path[0]); t.PN == p.self && t.Transport == sipmsg.UDP {
				p.sockets.NoteRegistration(sipmsg.Flow{Transport: t.Transport, Remote: t.Remote}, !t.Direct, 0, c.Expires)
				if !t.Direct {
					p.alg.NoteNAT(t.Remote)
				}
			}
		}
	}
}
