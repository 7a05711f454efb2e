package pn

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/ha/chord"
)

// queryTimeout is how long another PN has to reply.
const queryTimeout = 5 * time.Second

// Member is a PN as it describes itself.
type Member struct {
	Address    chord.Peer     `json:"address"` // of its ring port
	Up         bool           `json:"up"`
	SIP        netip.AddrPort `json:"sip"`
	TLS        bool           `json:"tls"`
	Share      float64        `json:"share"`    // of the circle
	Users      int            `json:"users"`    // that it owns; removed ones count for 30 days
	Replicated int            `json:"replicas"` // users of other owners
}

// User is what the ring has of a user.
type User struct {
	AOR        string         `json:"aor"`
	Owner      chord.Peer     `json:"owner"`
	SIP        netip.AddrPort `json:"sip"`  // of the owner
	Hops       []chord.Peer   `json:"hops"` // of the lookup
	Subscriber bool           `json:"subscriber"`
	Contacts   []Contact      `json:"contacts"`
}

// Contact is a registered phone.
type Contact struct {
	URI       string         `json:"uri"`
	PN        chord.Peer     `json:"pn"` // that holds the flow
	Transport string         `json:"transport"`
	Source    netip.AddrPort `json:"source"`
	Expires   int            `json:"expires"` // in seconds
}

// query asks a PN about itself, or with AOR about a user that it owns. Its CBOR keys are on the wire.
type query struct {
	ID       uint64     `cbor:"1,keyasint"`
	AOR      string     `cbor:"2,keyasint,omitzero"`
	Password Password   `cbor:"3,keyasint,omitempty"` // to be stored
	Remove   bool       `cbor:"4,keyasint,omitzero"`
	Forget   chord.Peer `cbor:"5,keyasint,omitzero"` // that is down
}

type reply struct {
	ID       uint64 `cbor:"1,keyasint"`
	Err      string `cbor:"2,keyasint,omitzero"`
	NotOwner bool   `cbor:"3,keyasint,omitzero"`
	Member   Member `cbor:"4,keyasint,omitzero"`
	User     User   `cbor:"5,keyasint,omitzero"` // before the change
}

func (p *PN) sendTo(to chord.Peer, kind byte, value any) {
	b, _ := cbor.Marshal(value) // its types always encode
	if payload := append([]byte{kind}, b...); to == p.self {
		p.post(func() { p.fromRing(to, payload) })
	} else {
		p.ring.Send(to, payload)
	}
}

func (p *PN) ask(ctx context.Context, to chord.Peer, q query) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	q.ID = rand.Uint64()
	replied := make(chan reply, 1)
	p.post(func() {
		p.queries[q.ID] = func(r reply) { replied <- r }
		p.sendTo(to, queryPayload, q)
	})
	select {
	case r := <-replied:
		if r.Err != "" {
			return r, fmt.Errorf("%s: %s", to, r.Err)
		}
		return r, nil
	case <-ctx.Done():
		p.post(func() { delete(p.queries, q.ID) })
		return reply{}, fmt.Errorf("%s does not answer: %w", to, ctx.Err())
	}
}

func (p *PN) receiveReply(b []byte) {
	var r reply
	if decoding.Unmarshal(b, &r) == nil && p.queries[r.ID] != nil {
		p.queries[r.ID](r)
		delete(p.queries, r.ID)
	}
}

func (p *PN) receiveQuery(from chord.Peer, b []byte) {
	var q query
	if decoding.Unmarshal(b, &q) != nil {
		return
	}
	r := reply{ID: q.ID}
	if q.AOR == "" {
		p.ring.Forget(q.Forget)
		r.Member = p.member()
		p.sendTo(from, replyPayload, r)
		return
	}
	records, err := p.ring.Get(q.AOR)
	done := func(err error) {
		if r.NotOwner = errors.Is(err, chord.ErrNotOwner); err != nil {
			r.Err = err.Error()
		}
		p.sendTo(from, replyPayload, r)
	}
	r.User = p.describe(readAccount(q.AOR, records))
	switch {
	case err != nil || q.Password == nil && !q.Remove:
		done(err)
	case q.Remove && !p.ring.Complete():
		done(errors.New("three or more PNs are down, which would bring the subscriber back; wait for them, or have them forgotten"))
	case q.Remove:
		for i := range records {
			records[i].Value = nil
		}
		p.ring.Put(q.AOR, records, done)
	default:
		value, _ := cbor.Marshal(q.Password)
		p.ring.Put(q.AOR, []chord.Record{{Name: passwordName, Value: value}}, done)
	}
}

func (p *PN) member() Member {
	s := p.ring.Status()
	m := Member{Address: p.self, Up: true, SIP: p.public, TLS: p.cfg.TLS != nil, Users: s.Owned, Replicated: s.Replicated}
	for _, v := range s.VNodes {
		m.Share += v.Share()
	}
	return m
}

func (p *PN) describe(a account) User {
	u := User{AOR: a.aor, Owner: p.self, SIP: p.public, Subscriber: a.password != nil, Contacts: []Contact{}}
	for _, c := range a.contacts {
		t, _ := p.sealer.open(pathScope, c.Path[0])
		u.Contacts = append(u.Contacts, Contact{c.URI, t.PN, strings.ToLower(t.Transport.String()), t.Remote, int(time.Until(c.Expires).Round(time.Second).Seconds())})
	}
	return u
}

// Members lists the PNs that this one knows, by address: in a ring of up to some dozens, all.
func (p *PN) Members(ctx context.Context) []Member {
	s := p.ring.Status()
	addresses := slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Peers, s.Down, []chord.Peer{p.self}))))
	all := make([]Member, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		if all[i].Address = address; !slices.Contains(s.Down, address) {
			wg.Go(func() {
				if r, err := p.ask(ctx, address, query{}); err == nil {
					all[i] = r.Member
				}
			})
		}
	}
	wg.Wait()
	return all
}

// Forget has the PNs that are up stop waiting for one that is down.
func (p *PN) Forget(ctx context.Context, address chord.Peer) (err error) {
	members := p.Members(ctx)
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Address == address && !m.Up }) {
		return fmt.Errorf("%.100q is no PN that is down; see bellwether pn list", address)
	}
	for _, m := range members {
		if m.Up {
			_, errAsk := p.ask(ctx, m.Address, query{Forget: address})
			err = errors.Join(err, errAsk)
		}
	}
	return err
}

// ErrNoUser means that a name is no user of the ring's domain.
var ErrNoUser = errors.New("is no user name of the domain")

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

// askOwner sends a query about a user to the user's owner.
func (p *PN) askOwner(ctx context.Context, q query) (User, error) {
	for tries := 1; ; tries++ {
		lookup := make(chan chord.Result, 1)
		p.findResponsiblePN(q.AOR, func(r chord.Result) { lookup <- r })
		var found chord.Result
		select {
		case found = <-lookup:
		case <-ctx.Done():
			found.Err = ctx.Err()
		}
		if found.Err != nil {
			return User{}, fmt.Errorf("find the owner of %s: %w", q.AOR, found.Err)
		}
		r, err := p.ask(ctx, found.Owner.Peer, q)
		if !r.NotOwner || tries == maxTries {
			r.User.Hops = []chord.Peer{}
			for _, hop := range found.Path {
				r.User.Hops = append(r.User.Hops, hop.Peer)
			}
			return r.User, err
		}
		<-time.After(retryDelay)
	}
}

// Lookup returns a user's owner and contacts.
func (p *PN) Lookup(ctx context.Context, name string) (User, error) {
	aor, err := p.aorOf(name)
	if err != nil {
		return User{}, err
	}
	return p.askOwner(ctx, query{AOR: aor})
}

// SetPassword adds a subscriber or changes its password, and returns the user as before.
func (p *PN) SetPassword(ctx context.Context, name, password string) (User, error) {
	aor, err := p.aorOf(name)
	if err != nil {
		return User{}, err
	}
	return p.askOwner(ctx, query{AOR: aor, Password: newPassword(aor, p.cfg.Home.Domain, password)})
}

// Remove deletes a subscriber with its contacts, and returns the user as before.
func (p *PN) Remove(ctx context.Context, name string) (User, error) {
	aor, err := p.aorOf(name)
	if err != nil {
		return User{}, err
	}
	return p.askOwner(ctx, query{AOR: aor, Remove: true})
}
