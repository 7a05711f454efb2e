package pn

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// The dial plan has to know who exists without asking another PN. So while a ring has a dial
// plan, the owner of each user keeps a listing of that user in shared records.
const directoryPrefix = "directory/" // and a shard: listings by IMPI, which is the identity without "sip:"

// listing is what the dial plan reads of an identity.
type listing struct {
	Subscriber  bool `cbor:"1,keyasint,omitempty"`
	RingSeconds int  `cbor:"2,keyasint,omitempty"`
	Attendant   bool `cbor:"3,keyasint,omitempty"`
}

func listingOf(aor string, records []kv.Record) listing {
	u := servicesIn(records)
	return listing{readAccount(aor, records).password != nil, u.RingSeconds, u.Attendant}
}

func listingIn(st *state.State, aor string) listing {
	_, subscriber := st.SubscriptionByIdentity(aor)
	u := st.UserServices(aor)
	return listing{subscriber, u.RingSeconds, u.Attendant}
}

func isListed(name string) bool {
	return name == passwordName || name == clusterPasswordName || name == servicesName
}

// directory is the listings that this PN is yet to write.
type directory struct {
	wake chan struct{} // capacity 1

	mu      sync.Mutex
	changed map[string]bool // by identity: whether the password was deleted
	audit   bool
}

func (d *directory) auditSoon() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.audit = true
	signal(d.wake)
}

// note takes the records that this PN has stored under a key.
func (d *directory) note(key string, records []kv.Record) {
	if !slices.ContainsFunc(records, func(r kv.Record) bool { return isListed(r.Name) }) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed == nil {
		d.changed = map[string]bool{}
	}
	d.changed[key] = d.changed[key] || slices.ContainsFunc(records, func(r kv.Record) bool { return r.Name == passwordName && r.Value == nil }) &&
		!slices.ContainsFunc(records, func(r kv.Record) bool { return r.Name == clusterPasswordName && r.Value != nil })
	signal(d.wake)
}

// listingCommands returns what gives an identity a listing in a state.
func listingCommands(st *state.State, impi string, l listing) (cmds []state.Command) {
	aor := "sip:" + impi
	switch was := listingIn(st, aor).Subscriber; {
	case l.Subscriber && !was:
		sub := state.Subscriber{IMPI: impi, Identities: []state.Identity{{URI: aor}}}
		cmds = append(cmds, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}})
	case !l.Subscriber && was:
		cmds = append(cmds, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: impi}})
	}
	u := state.UserServices{RingSeconds: l.RingSeconds, Attendant: l.Attendant}
	if u.Mailbox() {
		u.Owner = state.Owner{IMPI: impi, External: true} // which any subscriber of that IMPI keeps
	}
	return append(cmds, state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{{Identity: aor, Services: u}}}})
}

// applyDirectory is called with plan.mu held.
func (p *PN) applyDirectory(changed map[string][]byte) error {
	var cmds []state.Command
	for impi, value := range changed {
		var l listing
		_ = decoding.Unmarshal(value, &l) // none, or a damaged one, is nobody
		cmds = append(cmds, listingCommands(p.state(), impi, l)...)
		if caller := p.plan.applied[shardOf(callersPrefix, impi, userShards)][impi]; caller != nil && l.Subscriber {
			cmds = append(cmds, putCaller(impi, caller))
		}
		cmds = append(cmds, p.serviceCommands(impi, l)...)
	}
	return p.applyCommands(cmds...)
}

// list adds the listing of an identity to some changes, unless the directory has it.
func (p *PN) list(changes changeSet, aor string, l listing) {
	impi := strings.TrimPrefix(aor, "sip:")
	switch key := shardOf(directoryPrefix, impi, userShards); l {
	case listingIn(p.state(), aor):
	case listing{}:
		changes.add(key, impi, nil)
	default:
		changes.add(key, impi, l)
	}
}

// ListUser returns the identity that a name means, and a state in which that identity is as its
// owner has it now: the directory may be a moment behind. The state is st if the owner cannot
// tell, and without fresh if st has the identity.
func (p *PN) ListUser(st *state.State, name string, fresh bool) (string, *state.State, error) {
	aor, err := p.aorOf(name)
	if err != nil || !fresh && listingIn(st, aor) != (listing{}) {
		return aor, st, err
	}
	ctx, cancel := context.WithTimeout(p.ctx, reportTimeout)
	defer cancel()
	records, err := p.Get(ctx, aor)
	if l := listingOf(aor, records); err == nil && l != (listing{}) && l != listingIn(st, aor) {
		impi := strings.TrimPrefix(aor, "sip:")
		p.plan.mu.Lock()
		services := p.serviceCommands(impi, l)
		p.plan.mu.Unlock()
		st, _ = st.Apply(st.Index(), append(listingCommands(st, impi, l), services...))
	}
	return aor, st, nil
}

// keepDirectory writes the listings of this PN's users until the PN is closed.
func (p *PN) keepDirectory() {
	audits := time.NewTimer(auditInterval)
	defer audits.Stop()
	for d := &p.directory; ; {
		select {
		case <-p.ctx.Done():
			return
		case <-audits.C:
			d.auditSoon()
			continue
		case <-d.wake:
		}
		d.mu.Lock()
		changed, audit := d.changed, d.audit
		d.changed, d.audit = nil, false
		d.mu.Unlock()
		if audit {
			audits.Reset(auditInterval)
		}
		if p.storePlan(p.ctx, p.directoryChanges(changed, audit)) != nil {
			audits.Reset(auditRetry)
		} else if audit {
			p.markInternalTargets()
		}
	}
}

// directoryChanges compares the directory with some changed users, and for an audit with all of this PN's.
func (p *PN) directoryChanges(changed map[string]bool, audit bool) changeSet {
	users, changes := slices.Collect(maps.Keys(changed)), changeSet{}
	p.plan.mu.Lock()
	wanted := p.hasPlan()
	for key, records := range p.plan.applied {
		if audit && wanted && strings.HasPrefix(key, directoryPrefix) {
			for impi := range records {
				users = append(users, "sip:"+impi)
			}
		}
	}
	p.plan.mu.Unlock()
	if !wanted {
		return nil
	}
	if audit {
		for _, r := range p.ring.Select(func(_, name string) bool { return isListed(name) }) {
			users = append(users, r.Key)
		}
	}
	slices.Sort(users)
	for _, aor := range slices.Compact(users) {
		records, err := p.get(aor)
		if err != nil || voicemail.IsSetAside(aor) || !strings.HasPrefix(aor, "sip:") {
			continue
		}
		have, want := listingIn(p.state(), aor), listingOf(aor, records)
		removed, written := changed[aor]
		if have != want && !removed && !p.ring.Complete() { // the records may be with the PNs that are down
			if want.Subscriber = want.Subscriber || have.Subscriber; !written && have != (listing{}) {
				continue
			}
		}
		p.list(changes, aor, want)
		if removed || !want.Subscriber {
			p.dropServices(changes, aor, (removed || have.Subscriber) && !want.Attendant)
		}
	}
	return changes
}
