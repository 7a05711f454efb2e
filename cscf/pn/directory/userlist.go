package directory

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/report/cdr"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

const (
	usersService = "users"
	// maxUsersReply bounds the users in a reply, in bytes.
	maxUsersReply = 256 << 10
	// mailboxName is the record that every mailbox has.
	mailboxName = "voicemail/settings"
)

// User is what the ring has of a user. Its CBOR keys are on the wire.
type User struct {
	AOR      string     `cbor:"1,keyasint"`
	Password Password   `cbor:"2,keyasint,omitempty"` // nil: a former subscriber has left a mailbox
	Revision uint64     `cbor:"3,keyasint"`           // changes with the password
	Cluster  bool       `cbor:"4,keyasint,omitzero"`  // the subscriber is the cluster's
	Mailbox  bool       `cbor:"5,keyasint,omitzero"`
	Owner    chord.Peer `cbor:"6,keyasint"`
	Phones   []Phone    `cbor:"7,keyasint,omitempty"`
	Since    uint64     `cbor:"8,keyasint,omitzero"` // as in state.Subscriber, but random
	Name     string     `cbor:"9,keyasint,omitzero"`
	Site     string     `cbor:"10,keyasint,omitzero"` // for dialplan.Sites.SiteOf; "": none

	Former state.FormerValues `cbor:"11,keyasint,omitzero"` // only beside the hashes

	Refusal *api.Refusal `cbor:"-"` // the last one for the user's networks; nil in a list
}

// Phone is a registered contact.
type Phone struct {
	URI  string        `cbor:"1,keyasint"`
	PN   chord.Peer    `cbor:"2,keyasint"` // that holds the flow
	Flow string        `cbor:"3,keyasint"` // its transport and source
	Q    int           `cbor:"4,keyasint"` // in thousandths
	TTL  time.Duration `cbor:"5,keyasint"`
	Conn uint64        `cbor:"-"` // at PN; 0: it has none, or is in a list
}

// Holder returns that of a subscriber, as the dial plan of every PN has it.
func (u User) Holder() state.Holder {
	return state.Subscriber{IMPI: strings.TrimPrefix(u.AOR, "sip:"), Since: u.Since}.Holder()
}

// Algorithms returns those for which the user has a hash, in order.
func (u User) Algorithms() []string {
	all := []string{}
	for _, a := range slices.Sorted(maps.Keys(u.Password)) {
		all = append(all, string(a))
	}
	return all
}

// PN returns the PN of the user's first phone, or "".
func (u User) PN() chord.Peer {
	if len(u.Phones) == 0 {
		return ""
	}
	return u.Phones[0].PN
}

// UserQuery selects subscribers. Its CBOR keys are on the wire.
type UserQuery struct {
	Match      string     `cbor:"1,keyasint,omitzero"` // a part of the AOR or the name, in any case
	Registered bool       `cbor:"2,keyasint,omitzero"`
	PN         chord.Peer `cbor:"3,keyasint,omitzero"` // it owns the user, or holds a flow
	Order      string     `cbor:"4,keyasint,omitzero"` // a column of api.UserColumns or api.SubscriberColumns
	Descending bool       `cbor:"5,keyasint,omitzero"`
	After      string     `cbor:"6,keyasint,omitzero"` // the Place of a user; "": from the first
	Limit      int        `cbor:"7,keyasint,omitzero"` // 0: all
	// Secrets asks for the hashes, which are "" otherwise, and for former subscribers.
	Secrets bool `cbor:"8,keyasint,omitzero"`
	// Inclusive lets the user at After be the first.
	Inclusive bool `cbor:"9,keyasint,omitzero"`
}

// Place returns the text by which q orders a user.
func (q UserQuery) Place(u User) string {
	switch q.Order {
	case "secret":
		return strings.Join(u.Algorithms(), ",") + " " + u.AOR
	case "p-cscf":
		return string(u.PN()) + " " + u.AOR
	case "s-cscf":
		return string(u.Owner) + " " + u.AOR
	}
	return u.AOR
}

func (q UserQuery) compare(a, b string) int {
	if q.Descending {
		return cmp.Compare(b, a)
	}
	return cmp.Compare(a, b)
}

func (q UserQuery) matches(text string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(strings.TrimSpace(q.Match)))
}

// page returns the users that q selects, each once.
func (q UserQuery) page(users []User) []User {
	seen := map[string]bool{}
	users = slices.DeleteFunc(users, func(u User) bool {
		twice := seen[u.AOR]
		seen[u.AOR] = true
		at := q.PN == "" || q.PN == u.Owner || slices.ContainsFunc(u.Phones, func(c Phone) bool { return c.PN == q.PN })
		return twice || !at || u.Password == nil && (!q.Secrets || !u.Mailbox && u.Former == "") || q.Registered && len(u.Phones) == 0 ||
			q.After != "" && (q.compare(q.Place(u), q.After) < 0 || q.Place(u) == q.After && !q.Inclusive)
	})
	slices.SortFunc(users, func(a, b User) int { return q.compare(q.Place(a), q.Place(b)) })
	if q.Limit > 0 {
		users = users[:min(len(users), q.Limit)]
	}
	return users
}

func readUser(aor string, owner chord.Peer, records []kv.Record, secrets bool) User {
	a := ReadAccount(aor, records)
	_, mailbox := kv.Find(records, mailboxName)
	u := User{AOR: aor, Revision: checksum(aor, a.Password), Cluster: a.OfCluster, Mailbox: mailbox, Owner: owner, Since: a.Since, Name: a.name, Site: a.site}
	if a.Password != nil {
		u.Password = Password{}
		_ = peers.Decoding.Unmarshal(a.Password, &u.Password) // a damaged one has no hashes
	}
	if secrets {
		u.Former = formerValuesIn(records)
	}
	for _, hashes := range u.Password {
		for name := range hashes {
			if !secrets {
				hashes[name] = ""
			}
		}
	}
	for _, c := range a.Contacts {
		t := flowtoken.Read(c.Path[0])
		flow := strings.ToLower(t.Transport.String()) + " " + t.Remote.String()
		u.Phones = append(u.Phones, Phone{cdr.Clip(c.URI), t.PN, flow, c.Q, time.Until(c.Expires), t.Conn})
	}
	return u
}

// User returns a user without its hashes, by any name that LookupUser takes.
func (dir *Directory) User(ctx context.Context, name string) (User, error) {
	return dir.user(ctx, name, false)
}

// UserWithSecrets is User with the hashes of the password.
func (dir *Directory) UserWithSecrets(ctx context.Context, name string) (User, error) {
	return dir.user(ctx, name, true)
}

func (dir *Directory) user(ctx context.Context, name string, secrets bool) (User, error) {
	aor, err := dir.AOR(name)
	if err != nil {
		return User{}, err
	}
	r, found, err := dir.peers.AskOwner(ctx, peers.Query{Op: peers.GetOp, Key: aor})
	u := readUser(aor, found.Owner.Peer, r.Records, secrets)
	u.Refusal = refusalIn(r.Records)
	if err == nil && u.Password == nil && r.Incomplete {
		err = dir.checkVacant(aor)
	}
	return u, err
}

func IsPassword(name string) bool { return isNamed(name, passwordName) || name == clusterPasswordName }

// CountUsers counts those that this PN owns or serves alone.
func (dir *Directory) CountUsers() (subscribers, registered int) {
	<-dir.peers.Entered
	return len(dir.peers.Ring.Served(IsPassword)), len(dir.peers.Ring.Served(func(name string) bool { return strings.HasPrefix(name, ContactPrefix) }))
}

// Complete reports false while so many PNs are down or rejoining that some users may be missing.
func (dir *Directory) Complete() bool {
	<-dir.peers.Entered
	return dir.peers.Ring.Complete()
}

// usersPage answers a UserQuery.
type usersPage struct {
	Users []User  `cbor:"1,keyasint,omitempty"`
	More  bool    `cbor:"2,keyasint,omitzero"`
	Share float64 `cbor:"3,keyasint,omitzero"` // of the circle, for which the PN has all records
}

func (dir *Directory) answerUsers(_ context.Context, _ chord.Peer, request []byte) ([]byte, error) {
	var q UserQuery
	if err := peers.Decoding.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	<-dir.peers.Entered
	return cbor.Marshal(dir.ownUsers(q))
}

func (dir *Directory) ownUsers(q UserQuery) (page usersPage) {
	for _, v := range dir.peers.Ring.Status().VNodes {
		if v.Serving {
			page.Share += v.Share()
		}
	}
	if !dir.peers.Ring.Complete() {
		page.Share = 0
	}
	listed := func(name string) bool {
		return IsPassword(name) || isNamed(name, mailboxName) || q.Secrets && name == formerValuesName
	}
	for _, aor := range dir.peers.Ring.Served(listed) {
		if voicemail.IsSetAside(aor) {
			continue
		}
		records, err := dir.Owned(aor)
		if err != nil { // it has moved meanwhile
			page.Share = 0
		}
		if q.matches(aor) || q.matches(ReadAccount(aor, records).name) {
			page.Users = append(page.Users, readUser(aor, dir.self, records, q.Secrets))
		}
	}
	page.Users = q.page(page.Users)
	size := 0
	for i, u := range page.Users {
		b, _ := cbor.Marshal(u) // its types always encode
		if size += len(b); size > maxUsersReply && i > 0 {
			page.Users, page.More = page.Users[:i], true
			break
		}
	}
	return page
}

// Users returns the subscribers that the PNs which answer have. whole is false if there may be others.
func (dir *Directory) Users(ctx context.Context, q UserQuery) (users []User, whole bool) {
	<-dir.peers.Entered
	ring, _ := dir.Ring(ctx) // fails only with ctx, and so do the queries
	var mu sync.Mutex
	var wg sync.WaitGroup
	share := 0.0
	for _, m := range ring.PNs {
		if m.Tier != api.SuperNode && m.Address != ring.Self {
			continue
		}
		wg.Go(func() {
			page, err := dir.usersOf(ctx, chord.Peer(m.Address), q)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				users, share = append(users, page.Users...), share+page.Share
			}
		})
	}
	wg.Wait()
	return q.page(users), share > 1-1e-9
}

func (dir *Directory) usersOf(ctx context.Context, pn chord.Peer, q UserQuery) (all usersPage, _ error) {
	for all.Share = 1; ; {
		var page usersPage
		request, _ := cbor.Marshal(q) // its types always encode
		reply, err := dir.peers.Ask(ctx, pn, usersService, request)
		if err == nil {
			err = peers.Decoding.Unmarshal(reply, &page)
		}
		all.Users, all.Share = append(all.Users, page.Users...), min(all.Share, page.Share)
		if err != nil || !page.More || len(page.Users) == 0 || q.Limit > 0 && len(all.Users) >= q.Limit {
			return all, err
		}
		q.After, q.Inclusive = q.Place(page.Users[len(page.Users)-1]), false
	}
}

// Credentials returns the hashes of a digest user name.
func (p Password) Credentials(name string) api.Credentials {
	return api.Credentials{MD5: p[digest.MD5][name], SHA256: p[digest.SHA256][name]}
}

// PasswordOf returns the hashes of a subscriber.
func PasswordOf(s api.NewSubscriber) Password {
	hashes := Password{}
	for name, c := range map[string]api.Credentials{s.IMPI: s.HA1, api.ShortName(s.IMPI): s.ShortHA1} {
		for a, ha1 := range map[digest.Algorithm]string{digest.MD5: c.MD5, digest.SHA256: c.SHA256} {
			if ha1 != "" {
				hashes.set(a, name, ha1)
			}
		}
	}
	return hashes
}
