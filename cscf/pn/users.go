package pn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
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
	aor, err := p.aorOf(name)
	if err != nil {
		return api.RingUser{}, err
	}
	r, found, err := p.askOwner(ctx, query{Op: getOp, Key: aor})
	if err != nil {
		return api.RingUser{}, err
	}
	a := readAccount(aor, r.Records)
	u := api.RingUser{
		AOR: aor, Position: position(chord.Hash(aor)), Owner: string(found.Owner.Peer), SIP: r.PN.SIP, Hops: []string{},
		Subscriber: a.password != nil, Cluster: a.ofCluster, Contacts: []api.RingContact{},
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
	return u, nil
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

// ownUser is LookupUser for a user that may be changed at the ring.
func (p *PN) ownUser(ctx context.Context, name string) (api.RingUser, error) {
	u, err := p.LookupUser(ctx, name)
	if u.Cluster {
		err = fmt.Errorf("%s is a subscriber of the cluster; change it there, with bellwether subscriber", u.AOR)
	}
	return u, err
}

// SetPassword adds a subscriber or changes its password, and returns the user as before.
func (p *PN) SetPassword(ctx context.Context, name, password string) (api.RingUser, error) {
	u, err := p.ownUser(ctx, name)
	if err != nil {
		return u, err
	}
	return u, p.PutPassword(ctx, u.AOR, newPassword(u.AOR, p.cfg.Home.Domain, password), !u.Subscriber)
}

// PutPassword stores the password of a user who is not the cluster's. With setAside it first sets
// aside the mailbox, and deletes the services, that a former subscriber may have left.
func (p *PN) PutPassword(ctx context.Context, aor string, password Password, setAside bool) error {
	if p.servesAlone(aor) {
		return errAlone
	}
	if setAside {
		if err := p.Vacate(ctx, aor); err != nil {
			return err
		}
		if err := p.setMailboxAside(ctx, aor); err != nil {
			return err
		}
	}
	value, _ := passwordEncoding.Marshal(password) // its types always encode
	return p.Put(ctx, aor, kv.Record{Name: passwordName, Value: value})
}

func (p *PN) setMailboxAside(ctx context.Context, aor string) error {
	box, err := voicemail.Open(ctx, p, aor)
	if err != nil {
		return err
	}
	return box.SetAside(ctx)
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
	if err := p.setMailboxAside(ctx, aor); err != nil {
		return err
	}
	_, err := p.deleteRecords(ctx, aor, func(name string) bool { return !strings.HasPrefix(name, attendant.Prefix) && name != servicesName })
	return err
}

// Deregister removes the contacts of a user, and returns how many there were.
func (p *PN) Deregister(ctx context.Context, aor string) (int, error) {
	return p.deleteRecords(ctx, aor, func(name string) bool { return strings.HasPrefix(name, contactPrefix) })
}

func (p *PN) deleteRecords(ctx context.Context, key string, match func(name string) bool) (int, error) {
	records, err := p.Get(ctx, key)
	if records = slices.DeleteFunc(records, func(r kv.Record) bool { return !match(r.Name) }); err != nil || len(records) == 0 {
		return 0, err
	}
	for i, r := range records {
		records[i] = kv.Record{Name: r.Name}
	}
	return len(records), p.Put(ctx, key, records...)
}

// Remove deletes a subscriber with its contacts and its mailbox, and returns the user as
// before. Without force the mailbox must be empty.
func (p *PN) Remove(ctx context.Context, name string, force bool) (api.RingUser, error) {
	u, err := p.ownUser(ctx, name)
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
	_, err = p.deleteRecords(ctx, u.AOR, func(string) bool { return true })
	return u, err
}
