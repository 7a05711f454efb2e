package scscf

import (
	"strconv"
	"sync"

	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
)

// party is the phone at one end of a session, as far as a transfer needs it. The
// zero value is an unknown phone whose identity is withheld.
type party struct {
	Contact uint64 `cbor:"1,keyasint,omitempty"` // see contactHash
	Binding uint64 `cbor:"2,keyasint,omitempty"` // at its P-CSCF
	Public  bool   `cbor:"3,keyasint,omitempty"` // the other end may know its identity
}

// partyOf describes the phone that sent an INVITE or its 2xx.
func (c *CSCF) partyOf(m *sipmsg.Message) party {
	return party{Contact: contactIn(m), Binding: c.recordedBinding(m), Public: !service.Anonymous(m)}
}

// contactHash hashes the user, host and port of a URI; 0 if it is malformed.
func contactHash(uri string) uint64 {
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return 0
	}
	return hashOf(u.AOR(), strconv.Itoa(u.Port)).short()
}

// contactIn is the contactHash of a message's Contact.
func contactIn(m *sipmsg.Message) uint64 {
	v, _ := m.Value(sipmsg.Contact)
	a, err := sipmsg.ParseNameAddr(v)
	if err != nil {
		return 0
	}
	return contactHash(a.URI)
}

// contactKey is a Contact that was shown to a user of the group.
type contactKey struct {
	impi    string
	contact uint64
}

// contactEntry is the phone that showed a Contact last, and the number of sets
// with that contactKey.
type contactEntry struct {
	target
	sets int
}

// contactIndex has the Contacts of all shards. A writer holds mu and the lock of its shard.
type contactIndex struct {
	mu      sync.Mutex
	entries map[contactKey]contactEntry
}

// indexContacts adds the Contacts of a set to the index, or with -1 removes them.
// It surrounds each change of Owner, Callee, UAC and UAS.
func (l *dialogs) indexContacts(e *dialogSet, sign int) {
	index := func(impi string, t target) {
		if impi == "" || t.Contact == 0 {
			return
		}
		key := contactKey{impi, t.Contact}
		contacts := &l.table.contacts
		contacts.mu.Lock()
		defer contacts.mu.Unlock()
		entry := contacts.entries[key]
		if sign > 0 {
			entry.target = t
		}
		if entry.sets += sign; entry.sets > 0 {
			contacts.entries[key] = entry
		} else {
			delete(contacts.entries, key)
		}
	}
	index(e.Owner, target{e.UAS, e.Answerer})
	index(e.Callee, target{e.UAC, e.By})
	l.indexUsers(e, sign)
	l.lampsChanged(e)
}

// refreshContact takes the Contact of a target refresh request (RFC 3261 §12.2.2),
// and reports whether the set has changed.
func (l *dialogs) refreshContact(e *dialogSet, m *sipmsg.Message, answerer bool) bool {
	p := &e.UAC
	if answerer {
		p = &e.UAS
	}
	if method := m.Method(); p.Contact == 0 || method != "INVITE" && method != "UPDATE" {
		return false
	}
	contact := contactIn(m)
	if contact == 0 || contact == p.Contact {
		return false
	}
	l.indexContacts(e, -1)
	p.Contact = contact
	l.indexContacts(e, 1)
	return true
}

// byContact finds the phone that showed a URI as its Contact in a session with a user.
func (t *dialogTable) byContact(impi, uri string) (target, bool) {
	key := contactKey{impi, contactHash(uri)}
	for i := range t.shards { // a set is not in the index while it changes
		t.shards[i].mu.Lock()
		defer t.shards[i].mu.Unlock()
	}
	phone := t.contacts.entries[key].target
	return phone, phone.identity != ""
}
