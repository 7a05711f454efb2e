package directory

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
)

// The dial plan has to know who exists without asking another PN. So the owner of each user
// keeps a listing of that user in shared records.
const directoryPrefix = "directory/" // and a shard: listings by IMPI, which is the identity without "sip:"

// listing is what the dial plan reads of an identity.
type listing struct {
	Subscriber  bool   `cbor:"1,keyasint,omitempty"`
	RingSeconds int    `cbor:"2,keyasint,omitempty"`
	Attendant   bool   `cbor:"3,keyasint,omitempty"`
	Since       uint64 `cbor:"4,keyasint,omitempty"`
	Name        string `cbor:"5,keyasint,omitempty"`
	Site        string `cbor:"6,keyasint,omitempty"` // as in siteName; a state lacks it, and the edits
	NameEdit    dot    `cbor:"7,keyasint,omitzero"`
	SiteEdit    dot    `cbor:"8,keyasint,omitzero"`
	LockedOut   bool   `cbor:"9,keyasint,omitempty"` // as in state.State
}

// editOf returns the edit whose value a listing shows for a stored name; the zero value is none.
func (l listing) editOf(stored string) dot {
	return map[string]dot{heldName(displayNameName, l.Since): l.NameEdit, heldName(siteName, l.Since): l.SiteEdit}[stored]
}

// storedListing returns the listing of a user's records as they are on disk. It modifies them.
func storedListing(aor string, stored []chord.Record) listing {
	histories := historiesOf(aor, stored)
	l := listingOf(aor, plain(visible(aor, stored)))
	if l.Subscriber {
		l.NameEdit, l.SiteEdit = histories[heldName(displayNameName, l.Since)].winner(), histories[heldName(siteName, l.Since)].winner()
	}
	return l
}

func listingOf(aor string, records []kv.Record) listing {
	u, a := ServicesIn(records), ReadAccount(aor, records)
	l := listing{RingSeconds: u.RingSeconds, Attendant: u.Attendant}
	if a.Password != nil {
		l.Subscriber, l.Since, l.Name, l.Site = true, a.Since, a.name, a.site
		l.LockedOut = !a.OfCluster && a.isLocked() // the cluster's user may have a SIM
	}
	return l
}

func listingIn(st *state.State, aor string) listing {
	sub, subscriber := st.SubscriptionByIdentity(aor)
	u := st.UserServices(aor)
	return listing{Subscriber: subscriber, RingSeconds: u.RingSeconds, Attendant: u.Attendant, Since: sub.Since, Name: sub.Name, LockedOut: st.LockedOut(aor)}
}

// listed returns the listing that is in force at this PN.
func (dir *Directory) listed(aor string) listing {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	l, stored := listingIn(dir.State(), aor), dir.plan.listing(strings.TrimPrefix(aor, "sip:"))
	l.Site, l.NameEdit, l.SiteEdit = stored.Site, stored.NameEdit, stored.SiteEdit
	return l
}

// listing returns that of an IMPI; none, or a damaged one, is nobody. mu is held.
func (p *plan) listing(impi string) (l listing) {
	if value := p.applied[shardOf(directoryPrefix, impi, userShards)][impi]; value != nil {
		_ = peers.Decoding.Unmarshal(value, &l)
	}
	return l
}

func isListed(stored string) bool {
	name, _ := cutHolder(stored)
	return isIdentifying(name) || name == formerName || name == clusterPasswordName || name == servicesName ||
		strings.HasPrefix(name, attendant.Prefix) // an attendant outlives a holder's record of services
}

// unlisted is the listings that this PN is yet to write.
type unlisted struct {
	wake chan struct{} // capacity 1

	mu      sync.Mutex
	changed map[string]bool // by identity: whether the password was deleted
	audit   bool
}

func (d *unlisted) auditSoon() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.audit = true
	signal(d.wake)
}

// note takes the records that this PN has stored under a key.
func (d *unlisted) note(key string, records []kv.Record) {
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
	was := listingIn(st, aor)
	stays := was.Subscriber && l.Subscriber && was.Since == l.Since
	if was.Subscriber && !stays {
		cmds = append(cmds, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: impi}})
	}
	if l.Subscriber && (!stays || was.LockedOut != l.LockedOut) {
		sub := state.Subscriber{IMPI: impi, Identities: []state.Identity{{URI: aor}}, Since: l.Since, Name: l.Name}
		if l.LockedOut { // the state has no other secrets
			sub.Realm, sub.HA1 = impi[strings.LastIndex(impi, "@")+1:], state.HA1{string(digest.MD5): api.LockedCredentials().MD5}
		}
		cmds = append(cmds, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}, Restore: true}})
	}
	if stays && was.Name != l.Name {
		cmds = append(cmds, state.Command{Rename: &state.Rename{IMPI: impi, Name: l.Name}})
	}
	u := state.UserServices{RingSeconds: l.RingSeconds, Attendant: l.Attendant}
	if u.Mailbox() {
		u.Owner = state.Owner{IMPI: impi, External: true} // which any subscriber of that IMPI keeps
	}
	return append(cmds, state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{{Identity: aor, Services: u}}}})
}

// applyDirectory is called with plan.mu held.
func (dir *Directory) applyDirectory(changed map[string][]byte) error {
	var cmds []state.Command
	for impi := range changed {
		l := dir.plan.listing(impi)
		delete(dir.plan.userSites, impi)
		if l.Site != "" {
			dir.plan.userSites[impi] = l.Site
			signal(dir.copies.residents)
		}
		cmds = append(cmds, listingCommands(dir.State(), impi, l)...)
		cmds = append(cmds, dir.serviceCommands(impi, l)...)
	}
	return dir.applyCommands(cmds...)
}

// list adds the listing of an identity to some changes, unless the directory has it.
func (dir *Directory) list(changes changeSet, aor string, l listing) {
	impi := strings.TrimPrefix(aor, "sip:")
	switch key := shardOf(directoryPrefix, impi, userShards); l {
	case dir.listed(aor):
	case listing{}:
		changes.add(key, impi, nil)
	default:
		changes.add(key, impi, l)
	}
}

// ListUser returns the identity that a name means, and a state in which that identity is as its
// owner has it now: the directory may be a moment behind. The state is st if the owner cannot
// tell, and without fresh if st has the identity.
func (dir *Directory) ListUser(st *state.State, name string, fresh bool) (string, *state.State, error) {
	aor, err := dir.AOR(name)
	if err != nil || !fresh && listingIn(st, aor) != (listing{}) {
		return aor, st, err
	}
	ctx, cancel := context.WithTimeout(dir.ctx, ownerTimeout)
	defer cancel()
	records, err := dir.Get(ctx, aor)
	l := listingOf(aor, records)
	l.Site = ""
	if err == nil && l != (listing{}) && l != listingIn(st, aor) {
		impi := strings.TrimPrefix(aor, "sip:")
		dir.plan.mu.Lock()
		services := dir.serviceCommands(impi, l)
		dir.plan.mu.Unlock()
		st, _ = st.Apply(st.Index(), append(listingCommands(st, impi, l), services...))
	}
	return aor, st, nil
}

// listingNow returns the listing of the holder whom a change is for. The directory may be a moment
// behind. A copy comes before the owner, since the user's phone was authenticated by it.
func (dir *Directory) listingNow(ctx context.Context, impi string) listing {
	aor := "sip:" + impi
	records, kept := dir.CopyOf(aor)
	if !kept {
		ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
		defer cancel()
		records, _ = dir.Get(ctx, aor) // then the directory has to do
	}
	if l := listingOf(aor, records); l.Subscriber {
		return l
	}
	return listingIn(dir.State(), aor)
}

// keepDirectory writes the listings of this PN's users until the PN is closed.
func (dir *Directory) keepDirectory() {
	audits := time.NewTimer(AuditInterval)
	defer audits.Stop()
	for d := &dir.unlisted; ; {
		select {
		case <-dir.ctx.Done():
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
			audits.Reset(AuditInterval)
		}
		if dir.storePlan(dir.ctx, dir.directoryChanges(changed, audit)) != nil {
			audits.Reset(auditRetry)
		} else if audit {
			dir.markInternalTargets()
		}
	}
}

// directoryChanges compares the directory with some changed users, and for an audit with all of this PN's.
func (dir *Directory) directoryChanges(changed map[string]bool, audit bool) changeSet {
	users, changes := slices.Collect(maps.Keys(changed)), changeSet{}
	dir.plan.mu.Lock()
	for key, records := range dir.plan.applied {
		if audit && strings.HasPrefix(key, directoryPrefix) {
			for impi := range records {
				users = append(users, "sip:"+impi)
			}
		}
	}
	dir.plan.mu.Unlock()
	if audit {
		for _, r := range dir.peers.Ring.Select(func(_, name string) bool { return isListed(name) }) {
			users = append(users, r.Key)
		}
	}
	slices.Sort(users)
	for _, aor := range slices.Compact(users) {
		stored, err := dir.ofAllHolders(aor)
		if err != nil || !isUserKey(aor) {
			continue
		}
		ended := holdersOf(stored).ended
		have, want := dir.listed(aor), storedListing(aor, stored)
		deleted, written := changed[aor]
		removed := deleted || have.Subscriber && slices.Contains(ended, have.Since)
		if have != want && !removed && !dir.peers.Ring.Complete() { // the records may be with the PNs that are down
			if !written && have != (listing{}) {
				continue
			}
			if !want.Subscriber {
				ringSeconds, hasAttendant := want.RingSeconds, want.Attendant
				want = have
				want.RingSeconds, want.Attendant = ringSeconds, hasAttendant
			}
		}
		dir.list(changes, aor, want)
		if deleted || !want.Subscriber {
			ended = append(ended, 0)
		}
		dir.dropServices(changes, aor, ended, (removed || have.Subscriber) && !want.Attendant)
		if removed || !want.Subscriber {
			dir.dropNightRights(changes, aor)
		}
	}
	return changes
}

// ownerTimeout is how long a change waits for a fresh listing.
const ownerTimeout = 3 * time.Second
