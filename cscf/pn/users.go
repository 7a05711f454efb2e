package pn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
)

// ErrNoUser means that a name is no user of the ring's domain.
var ErrNoUser = errors.New("is not a user name in the domain")

// aorOf reads "1001", "1001@domain" or a SIP URI.
func (p *PN) aorOf(name string) (string, error) {
	uri := name
	if !strings.HasPrefix(strings.ToLower(uri), "sip:") {
		uri = "sip:" + uri
	}
	if !strings.Contains(uri, "@") {
		uri += "@" + p.cfg.Home.Domain
	}
	aor := p.identity(uri)
	if aor == "" || anonymous(aor) || strings.Contains(uri[len("sip:"):strings.IndexByte(uri, '@')], ":") {
		return "", fmt.Errorf("%.100q %w %s", name, ErrNoUser, p.cfg.Home.Domain)
	}
	return aor, nil
}

// LookupUser is that of api.RingSource.
func (p *PN) LookupUser(ctx context.Context, name string) (api.RingUser, error) {
	u, _, err := p.lookUp(ctx, name)
	return u, err
}

func (p *PN) lookUp(ctx context.Context, name string) (api.RingUser, account, error) {
	aor, err := p.aorOf(name)
	if err != nil {
		return api.RingUser{}, account{}, err
	}
	r, found, err := p.askOwner(ctx, query{Op: getOp, Key: aor})
	if err != nil {
		return api.RingUser{}, account{}, err
	}
	a := readAccount(aor, r.Records)
	u := api.RingUser{
		AOR: aor, Position: position(chord.Hash(aor)), Owner: string(found.Owner.Peer), SIP: r.PN.SIP, Hops: []string{},
		Subscriber: a.password != nil, Cluster: a.ofCluster, Contacts: []api.RingContact{},
	}
	if u.Subscriber {
		u.Holder = uint64(User{AOR: aor, Since: a.since}.Holder())
	}
	for _, hop := range found.Path {
		u.Hops = append(u.Hops, string(hop.Peer))
	}
	for _, c := range a.contacts {
		t, _ := p.sealer.open(pathScope, c.Path[0])
		u.Contacts = append(u.Contacts, api.RingContact{
			URI: c.URI, PN: string(t.PN), Transport: strings.ToLower(t.Transport.String()), Source: t.Remote,
			Expires: int(time.Until(c.Expires).Round(time.Second).Seconds()),
		})
	}
	return u, a, nil
}

// Subscribers lists the ring's subscribers, and those of the cluster, in order.
func (p *PN) Subscribers(ctx context.Context) ([]string, error) {
	supers, err := p.superNodes(ctx)
	if err != nil {
		return nil, err
	}
	users := []string{}
	for _, name := range []string{passwordName, clusterPasswordName} {
		found, err := p.checksumsOf(ctx, supers, name)
		if err != nil {
			return nil, err
		}
		users = slices.AppendSeq(users, maps.Keys(found))
	}
	slices.Sort(users)
	return slices.Compact(users), nil
}

// ownUser is lookUp for a user that may be changed at the ring.
func (p *PN) ownUser(ctx context.Context, name string) (api.RingUser, account, error) {
	u, a, err := p.lookUp(ctx, name)
	if u.Cluster {
		err = fmt.Errorf("%s is a subscriber of the cluster; change it there, with bellwether subscriber", u.AOR)
	}
	return u, a, err
}

// SetPassword adds a subscriber or changes its password, and returns the user as before.
func (p *PN) SetPassword(ctx context.Context, name, password string) (api.RingUser, error) {
	u, a, err := p.ownUser(ctx, name)
	if err != nil {
		return u, err
	}
	return u, p.PutSubscriber(ctx, readUser(u.AOR, "", a.records, false), newPassword(u.AOR, p.cfg.Home.Domain, password), a.name)
}

// PutSubscriber stores the password and the name of a user who is not the cluster's; an empty
// password stays as it is. old is the user as it was read. If that is no subscriber, a new holder is added.
func (p *PN) PutSubscriber(ctx context.Context, old User, password Password, name string) error {
	if old.Password == nil {
		u := User{AOR: old.AOR, Password: password, Name: name}
		if p.hasHolders(ctx) {
			u.Since = 1 + rand.Uint64N(vacant-1)
		}
		return p.AddHolder(ctx, u)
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
	case p.servesAlone(old.AOR):
		return errAlone
	}
	return p.Put(ctx, old.AOR, changes...)
}

// AddHolder gives an identity without a subscriber to one with the Password, Since and Name of u.
func (p *PN) AddHolder(ctx context.Context, u User) error {
	if p.servesAlone(u.AOR) {
		return errAlone
	}
	records := []kv.Record{passwordRecord(u.Since, u.Password)}
	if u.Name != "" {
		records = append(records, nameRecord(u.Since, u.Name))
	}
	return p.succeed(ctx, u.AOR, succession{Next: &u.Since}, records...)
}

func passwordRecord(since uint64, password Password) kv.Record {
	value, _ := passwordEncoding.Marshal(password) // its types always encode
	return kv.Record{Name: heldName(passwordName, since), Value: value}
}

var errIncomplete = errors.New("three or more PNs are down or still rejoining, and would restore the subscriber when they return; wait for them, or run bellwether pn forget")

// checkRemoval comes before anything of a subscriber is deleted.
func (p *PN) checkRemoval(aor string) error {
	switch {
	case p.servesAlone(aor):
		return errAlone
	case !p.ring.Complete():
		return errIncomplete
	}
	return nil
}

// RemoveSubscriber is Remove for a user who is not the cluster's, but sets the mailbox aside.
func (p *PN) RemoveSubscriber(ctx context.Context, aor string) error {
	if err := p.checkRemoval(aor); err != nil {
		return err
	}
	records, err := p.Get(ctx, aor)
	if err != nil {
		return err
	}
	return p.succeed(ctx, aor, succession{}, deletions(records, func(name string) bool { return !kv.Listed(name) && name != servicesName })...)
}

// Deregister removes the contacts of a user, and returns how many there were.
func (p *PN) Deregister(ctx context.Context, aor string) (int, error) {
	records, err := p.Get(ctx, aor)
	if records = deletions(records, func(name string) bool { return strings.HasPrefix(name, contactPrefix) }); err != nil || len(records) == 0 {
		return 0, err
	}
	return len(records), p.Put(ctx, aor, records...)
}

func deletions(records []kv.Record, match func(name string) bool) (changes []kv.Record) {
	for _, r := range records {
		if match(r.Name) {
			changes = append(changes, kv.Record{Name: r.Name})
		}
	}
	return changes
}

// Remove deletes a subscriber with its contacts and its mailbox, and returns the user as
// before. Without force the mailbox must be empty.
func (p *PN) Remove(ctx context.Context, name string, force bool) (api.RingUser, error) {
	u, a, err := p.ownUser(ctx, name)
	if err != nil || !u.Subscriber {
		return u, err
	}
	if err := p.checkRemoval(u.AOR); err != nil {
		return u, err
	}
	admin := mediaserver.Admin{Store: p, Domain: p.cfg.Home.Domain}
	box, err := admin.Mailbox(ctx, u.AOR)
	if len(box.Messages) > 0 && !force {
		return u, fmt.Errorf("the mailbox of %s has messages (%d); give --force to delete them, too", u.AOR, len(box.Messages))
	}
	if box.Enabled {
		err = admin.RemoveMailbox(ctx, u.AOR) // with its audio, which is under other keys
	}
	if err != nil {
		return u, err
	}
	return u, p.succeed(ctx, u.AOR, succession{}, deletions(a.records, func(string) bool { return true })...)
}
