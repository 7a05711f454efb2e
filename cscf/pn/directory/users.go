package directory

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// LookupUser is that of api.RingSource.
func (dir *Directory) LookupUser(ctx context.Context, name string) (api.RingUser, error) {
	u, _, err := dir.lookUp(ctx, name)
	return u, err
}

func (dir *Directory) lookUp(ctx context.Context, name string) (api.RingUser, Account, error) {
	aor, err := dir.AOR(name)
	if err != nil {
		return api.RingUser{}, Account{}, err
	}
	r, found, err := dir.peers.AskOwner(ctx, peers.Query{Op: peers.GetOp, Key: aor})
	if err != nil {
		return api.RingUser{}, Account{}, err
	}
	a := ReadAccount(aor, r.Records)
	u := api.RingUser{
		AOR: aor, Position: Position(chord.Hash(aor)), Owner: string(found.Owner.Peer), SIP: r.PN.SIP, Hops: []string{},
		Subscriber: a.Password != nil, Cluster: a.OfCluster, Contacts: []api.RingContact{},
	}
	if u.Subscriber {
		u.Holder = uint64(User{AOR: aor, Since: a.Since}.Holder())
	}
	for _, hop := range found.Path {
		u.Hops = append(u.Hops, string(hop.Peer))
	}
	for _, c := range a.Contacts {
		t := flowtoken.Read(c.Path[0])
		u.Contacts = append(u.Contacts, api.RingContact{
			URI: c.URI, PN: string(t.PN), Transport: strings.ToLower(t.Transport.String()), Source: t.Remote,
			Expires: int(time.Until(c.Expires).Round(time.Second).Seconds()),
		})
	}
	return u, a, nil
}

// PutSubscriber stores the password and the name of a user who is not the cluster's; an empty
// password stays as it is. old is the user as it was read. If that is no subscriber, a new holder is added.
func (dir *Directory) PutSubscriber(ctx context.Context, old User, password Password, name string) error {
	if old.Password == nil {
		u := User{AOR: old.AOR, Password: password, Name: name, Site: siteReference(dir.Sites(), string(dir.self))}
		u.Since = 1 + rand.Uint64N(vacant-1)
		return dir.AddHolder(ctx, u)
	}
	var changes []kv.Record
	if len(password) > 0 && !maps.EqualFunc(password, old.Password, maps.Equal) {
		changes = append(changes, passwordRecord(old.Since, password))
	}
	if name != old.Name {
		changes = append(changes, nameRecord(old.Since, name))
	}
	switch {
	case len(changes) == 0:
		return nil
	case dir.peers.ServesAlone(old.AOR):
		return errAlone
	}
	return dir.Put(ctx, old.AOR, changes...)
}

// AddHolder gives an identity without a subscriber to one with the Password, Since, Name and Site of u.
func (dir *Directory) AddHolder(ctx context.Context, u User) error {
	if dir.peers.ServesAlone(u.AOR) {
		return errAlone
	}
	records := []kv.Record{passwordRecord(u.Since, u.Password)}
	if u.Site != "" {
		records = append(records, textRecord(heldName(siteName, u.Since), u.Site))
	}
	if sites := dir.Sites(); sites.SiteOf(u.Site) == sites.SiteOf(sites.Self) {
		records = append(records, dir.keeperRecord())
	}
	if u.Name != "" {
		records = append(records, nameRecord(u.Since, u.Name))
	}
	return dir.succeed(ctx, u.AOR, succession{Next: &u.Since}, records...)
}

func passwordRecord(since uint64, password Password) kv.Record {
	value, _ := deterministic.Marshal(password) // its types always encode
	return kv.Record{Name: heldName(passwordName, since), Value: value}
}

var errIncomplete = errors.New("three or more PNs are down or still rejoining, and would restore the subscriber when they return; wait for them, or run bellwether pn remove")

// checkRemoval comes before anything of a subscriber is deleted.
func (dir *Directory) checkRemoval(aor string) error {
	switch {
	case dir.peers.ServesAlone(aor):
		return errAlone
	case !dir.peers.Ring.Complete():
		return errIncomplete
	}
	return nil
}

// RemoveSubscriber deletes a user who is not the cluster's, with its contacts, and sets the mailbox aside.
func (dir *Directory) RemoveSubscriber(ctx context.Context, aor string) error {
	if err := dir.checkRemoval(aor); err != nil {
		return err
	}
	records, err := dir.Get(ctx, aor)
	if err != nil {
		return err
	}
	return dir.succeed(ctx, aor, succession{}, deletions(records, func(name string) bool { return !kv.Listed(name) && name != servicesName })...)
}

// Deregister removes the contacts of a user, and returns how many there were.
func (dir *Directory) Deregister(ctx context.Context, aor string) (int, error) {
	records, err := dir.Get(ctx, aor)
	if records = deletions(records, func(name string) bool { return strings.HasPrefix(name, ContactPrefix) }); err != nil || len(records) == 0 {
		return 0, err
	}
	return len(records), dir.Put(ctx, aor, records...)
}

func deletions(records []kv.Record, match func(name string) bool) (changes []kv.Record) {
	for _, r := range records {
		if match(r.Name) {
			changes = append(changes, kv.Record{Name: r.Name})
		}
	}
	return changes
}
