package pnadmin

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
	"bellwether/ha/chord"
)

var errPartial = api.Errorf(api.Unavailable, "this PN does not reach all of the ring's subscribers now").
	Advise("see 'bellwether status', then try again")

func impiOf(u directory.User) string { return strings.TrimPrefix(u.AOR, "sip:") }

// exported is a subscriber as an export has it.
func (s *Source) exported(u directory.User) api.Subscriber {
	names := map[string]bool{}
	for _, hashes := range u.Password {
		for name := range hashes {
			names[name] = true
		}
	}
	return api.Subscriber{
		IMPI: impiOf(u), Name: u.Name, Realm: s.cfg.Domain, Identities: []api.Identity{{URI: u.AOR}},
		Algorithms: u.Algorithms(), UserNames: slices.Sorted(maps.Keys(names)),
	}
}

func revision(u directory.User) string { return strconv.FormatUint(u.Revision, 16) }

func (s *Source) shown(u directory.User) api.Subscriber {
	out := s.exported(u)
	out.Revision, out.Site = revision(u), s.pn.Directory.Sites().SiteOf(u.Site)
	if u.Mailbox {
		out.Mailboxes = []string{u.AOR}
	}
	return out
}

// page returns a page of a list, with the cursors before and after it.
func (s *Source) page(ctx context.Context, q directory.UserQuery, sort api.Sort, after, before string) (users []directory.User, prev, next string, _ error) {
	limit, back := q.Limit, before != ""
	column, descending := sort.Column()
	q.Order, q.Descending, q.Limit = column, descending != back, limit+1
	// A cursor is the place of the last user before a gap, or of the first after it.
	if given := cmp.Or(after, before); given != "" && before != api.End {
		place, err := base64.RawURLEncoding.DecodeString(given[1:])
		if side := given[0]; err != nil || len(place) == 0 || side != '<' && side != '>' {
			return nil, "", "", api.Errorf(api.Invalid, "%.60q is not a place in the list", given).Advise("give next or prev of a page")
		}
		q.After, q.Inclusive = string(place), (given[0] == '<') != back
	}
	cursor := func(side string, u directory.User) string {
		return side + base64.RawURLEncoding.EncodeToString([]byte(q.Place(u)))
	}
	users, _ = s.pn.Directory.Users(ctx, q) // the status says what may be missing
	more := len(users) > limit
	users = users[:min(len(users), limit)]
	if prev, next = after, before; before == api.End {
		next = ""
	}
	switch {
	case more && back:
		prev = cursor("<", users[limit-1])
	case more:
		next = cursor(">", users[limit-1])
	}
	if back {
		slices.Reverse(users)
	}
	return users, prev, next, ctx.Err()
}

// Subscribers is that of admin.Source.
func (s *Source) Subscribers(ctx context.Context, q api.SubscriberQuery) (out api.SubscriberPage, err error) {
	var users []directory.User
	users, out.Prev, out.Next, err = s.page(ctx, directory.UserQuery{Match: q.Match, Limit: q.Limit}, q.Sort, q.After, q.Before)
	for _, u := range users {
		out.Subscribers = append(out.Subscribers, s.shown(u))
	}
	return out, err
}

// Users is that of admin.Source. A user's P-CSCF is the PN of its phone, and its S-CSCF is its owner.
func (s *Source) Users(ctx context.Context, q api.UserQuery) (out api.UserPage, err error) {
	var users []directory.User
	query := directory.UserQuery{Match: q.Match, Registered: true, PN: chord.Peer(s.pn.Directory.Resolve(q.Worker)), Limit: q.Limit}
	users, out.Prev, out.Next, err = s.page(ctx, query, q.Sort, q.After, q.Before)
	for _, u := range users {
		out.Users = append(out.Users, api.Registration{Identity: u.AOR, IMPI: impiOf(u), Name: u.Name, PCSCF: servedBy(u.PN()), SCSCF: servedBy(u.Owner)})
	}
	return out, err
}

func (s *Source) subscriber(ctx context.Context, name string) (directory.User, error) {
	missing := api.Errorf(api.NotFound, "there is no subscriber %q", name).Advise("list them with 'bellwether subscriber list'")
	if _, err := s.pn.Directory.AOR(name); err != nil {
		return directory.User{}, missing
	}
	u, err := s.pn.Directory.User(ctx, name)
	if err == nil && u.Password == nil {
		return u, missing
	}
	return u, unavailable(err)
}

// Subscriber is that of admin.Source.
func (s *Source) Subscriber(ctx context.Context, name string) (api.Subscriber, error) {
	u, err := s.subscriber(ctx, name)
	return s.shown(u), err
}

// checkFit names what a ring cannot store of a subscriber.
func (s *Source) checkFit(n api.NewSubscriber) *api.Error {
	refuse := func(has, instead string, args ...any) *api.Error {
		return api.Errorf(api.Invalid, "%s has "+has, append([]any{n.IMPI}, args...)...).Advise(instead)
	}
	if err := state.CheckUserName(n.Name); err != nil {
		return api.Errorf(api.Invalid, "subscriber %s: %v", n.IMPI, err)
	}
	aor, err := s.pn.Directory.AOR(n.IMPI)
	switch {
	case n.AKA != nil:
		return refuse("a SIM, which a ring cannot store", "give a password instead")
	case err != nil || !strings.HasSuffix(n.IMPI, "@"+s.cfg.Domain) || aor != "sip:"+n.IMPI:
		return api.Errorf(api.Invalid, "%s is not a user name in the ring's domain", n.IMPI).Advise("write it as user@" + s.cfg.Domain)
	case len(n.Identities) > 1:
		return refuse("%d public identities, and a ring stores one", "give only "+aor+", and route other numbers with 'bellwether route add'", len(n.Identities))
	case n.Identities[0].URI != aor:
		return refuse("the identity %s, and a ring stores only sip:IMPI", "give "+aor+", or none", n.Identities[0].URI)
	case n.Realm != s.cfg.Domain:
		return refuse("the realm %s, and a ring has only its domain", "give the realm "+s.cfg.Domain+", or none", n.Realm)
	}
	return nil
}

func ofCluster(u directory.User) *api.Error {
	return api.Errorf(api.Conflict, "%s is a subscriber of the cluster", impiOf(u)).Advise("change it on a node of the cluster")
}

// put stores a subscriber in the place of the user as it was read.
func (s *Source) put(ctx context.Context, old directory.User, n api.NewSubscriber) error {
	if old.AOR = "sip:" + n.IMPI; !n.NoName {
		n.Name = cmp.Or(n.Name, old.Name)
	}
	return s.pn.Directory.PutSubscriber(ctx, old, directory.PasswordOf(n), n.Name)
}

// AddSubscriber is that of admin.Source.
func (s *Source) AddSubscriber(ctx context.Context, n api.NewSubscriber, replace bool) error {
	if err := s.checkFit(n); err != nil {
		return err
	}
	old, err := s.pn.Directory.User(ctx, n.IMPI)
	switch exists := old.Password != nil; {
	case err != nil:
		return unavailable(err)
	case old.Cluster:
		return ofCluster(old)
	case exists && !replace:
		return api.Errorf(api.Conflict, "%s already exists", n.IMPI).Advise("see 'bellwether subscriber show " + api.ShellQuote(n.IMPI) + "', or give --replace")
	case exists && n.Was != "" && n.Was != revision(old):
		return api.Errorf(api.Conflict, "%s was changed concurrently", n.IMPI).Advise("review the current values")
	case n.Keep && !exists:
		return api.Errorf(api.NotFound, "there is no subscriber %q", n.IMPI).Advise("add it with 'bellwether subscriber add'")
	case !n.HasPassword() && (n.Name == "" && !n.NoName || !exists):
		return nil // it keeps all that a ring has
	}
	if err := s.put(context.WithoutCancel(ctx), old, n); err != nil {
		return unavailable(err)
	}
	s.Record(ctx, "subscriber add", n.IMPI, fmt.Sprint("replace ", replace))
	return nil
}

// RemoveSubscriber is that of admin.Source.
func (s *Source) RemoveSubscriber(ctx context.Context, impi string) error {
	u, err := s.subscriber(ctx, impi)
	switch {
	case err != nil:
		return err
	case u.Cluster:
		return ofCluster(u)
	}
	if err := s.pn.Directory.RemoveSubscriber(context.WithoutCancel(ctx), u.AOR); err != nil {
		return api.Errorf(api.Unavailable, "remove %s: %v", impi, err)
	}
	s.Record(ctx, "subscriber remove", impi, "")
	return nil
}

// RemoveSubscribers is that of admin.Source.
func (s *Source) RemoveSubscribers(ctx context.Context, impis []string) error {
	_, err := inParallel(ctx, impis, func(impi string) error {
		if err := s.RemoveSubscriber(ctx, impi); !hasCode(err, api.NotFound) {
			return err
		}
		return nil
	})
	return err
}

// ExportSubscribers is that of admin.Source. It leaves out the cluster's subscribers.
func (s *Source) ExportSubscribers(ctx context.Context) (iter.Seq[api.Subscriber], error) {
	users, whole := s.pn.Directory.Users(ctx, directory.UserQuery{})
	if !whole {
		return nil, errPartial
	}
	return func(yield func(api.Subscriber) bool) {
		for _, u := range users {
			if !u.Cluster && !yield(s.exported(u)) {
				return
			}
		}
	}, nil
}
