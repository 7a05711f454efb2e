package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sync/errgroup"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/saveduser"
	"bellwether/media/mediaserver/kv"
)

// Saved is what a backup has of a ring, apart from voicemail and call records.
type Saved struct {
	Users  []User                 `json:"users"`          // with AOR, Password, Since, Name and Site
	Shared map[string][]kv.Record `json:"shared"`         // by key
	Only   string                 `json:"only,omitempty"` // the one user to restore, by any name that LookupUser takes
	// OldCredentials also gives their passwords to the users who have been removed, as Only does.
	OldCredentials bool `json:"old_credentials,omitempty"`
}

// Restoration is what a restore adds to a ring. It overwrites nothing.
type Restoration struct {
	api.RestoredUsers
	// Theirs says of a number whether its holder after the restore is the one in the backup. It lacks
	// those of which that is not known: without a subscriber, with the cluster's, or with the holder 0.
	Theirs map[string]bool `json:"theirs"`
	Only   string          `json:"only,omitempty"` // the AOR of Saved.Only

	users    []User
	unlocked []User // who exist, and get the password that they lack
	records  changeSet
}

// PlanRestore compares a backup with the ring. It fails unless all of the ring answers.
func (dir *Directory) PlanRestore(ctx context.Context, s Saved) (Restoration, error) {
	if s.Only != "" {
		aor, err := dir.AOR(s.Only)
		if err != nil {
			return Restoration{}, saveduser.Missing(s.Only)
		}
		s.Only = aor
	}
	present, whole := dir.Users(ctx, UserQuery{Secrets: true})
	present = slices.DeleteFunc(present, func(u User) bool { return u.Password == nil })
	if !whole {
		return Restoration{}, errors.New("this PN does not reach all of the ring's subscribers now; see 'bellwether status', then try again")
	}
	var mu sync.Mutex
	var gets errgroup.Group
	gets.SetLimit(storeWidth)
	stored := map[string][]kv.Record{}
	for key := range s.Shared {
		gets.Go(func() error {
			if !strings.HasPrefix(key, dialPrefix) {
				return fmt.Errorf("%.60q is not a part of the dial plan", key)
			}
			records, err := dir.Get(ctx, key)
			mu.Lock()
			defer mu.Unlock()
			stored[key] = records
			return err
		})
	}
	if err := gets.Wait(); err != nil {
		return Restoration{}, err
	}
	r, err := s.plan(dir.cfg.Home.Domain, present, dir.State(), stored)
	if err != nil || s.returnsPasswords() {
		return r, err
	}
	err = dir.lockRemoved(ctx, &r)
	r.dropServices(s.replacedIn(present))
	return r, err
}

// replacedIn returns the IMPIs of the backup's users who have another password now.
func (s Saved) replacedIn(present []User) (impis []string) {
	now := map[string]Password{}
	for _, u := range present {
		now[u.AOR] = u.Password
	}
	for _, u := range s.Users {
		impi := strings.TrimPrefix(u.AOR, "sip:")
		if password, held := now[u.AOR]; held && password.Credentials(impi) != u.Password.Credentials(impi) {
			impis = append(impis, impi)
		}
	}
	return impis
}

// dropServices leaves out those of the locked users and of some others: their forwardings may be a thief's.
func (r *Restoration) dropServices(impis []string) {
	dropped := map[string]bool{}
	for _, impi := range slices.Concat(impis, r.Locked) {
		dropped[impi] = true
	}
	for key, records := range r.records {
		if !strings.HasPrefix(key, mmtelPrefix) {
			continue
		}
		r.records[key] = slices.DeleteFunc(records, func(record kv.Record) bool {
			impi, _ := cutHolder(record.Name)
			return dropped[impi]
		})
	}
	maps.DeleteFunc(r.records, func(_ string, records []kv.Record) bool { return len(records) == 0 })
	r.Forwardings = slices.DeleteFunc(r.Forwardings, func(f api.Forwarding) bool { return dropped[f.User] })
}

func (s Saved) returnsPasswords() bool { return s.Only != "" || s.OldCredentials }

// isLocked reports whether a user has api.LockedCredentials in place of a password.
func (u User) isLocked() bool {
	return api.Credentials{SHA256: u.Password.Credentials(strings.TrimPrefix(u.AOR, "sip:")).SHA256}.Locked()
}

// lockRemoved takes the passwords from those returning users whom this ring has removed.
func (dir *Directory) lockRemoved(ctx context.Context, r *Restoration) error {
	var gets errgroup.Group
	gets.SetLimit(storeWidth)
	removed := make([]bool, len(r.users))
	for i, u := range r.users {
		gets.Go(func() error {
			reply, _, err := dir.peers.AskOwner(ctx, peers.Query{Op: peers.GetOp, Key: u.AOR, Name: formerName})
			_, removed[i] = kv.Find(reply.Records, heldName(formerName, u.Since))
			if err == nil && !removed[i] { // that record expires, and the fingerprints do not
				reply, _, err = dir.peers.AskOwner(ctx, peers.Query{Op: peers.GetOp, Key: u.AOR, Name: formerValuesName})
				password := u.Password.Credentials(strings.TrimPrefix(u.AOR, "sip:"))
				removed[i] = formerValuesIn(reply.Records).Has(state.Fingerprint(cmp.Or(password.MD5, password.SHA256)))
			}
			return err
		})
	}
	err := gets.Wait()
	for i, u := range r.users {
		if impi := strings.TrimPrefix(u.AOR, "sip:"); removed[i] {
			r.users[i].Password = PasswordOf(api.NewSubscriber{IMPI: impi, HA1: api.LockedCredentials()})
			r.Locked = append(r.Locked, impi)
		}
	}
	slices.Sort(r.Locked)
	return err
}

// Restore carries a plan out. After an error it can be planned and done again.
func (dir *Directory) Restore(ctx context.Context, r Restoration) error {
	adds, addCtx := errgroup.WithContext(ctx)
	adds.SetLimit(provisionWidth)
	for _, u := range r.users {
		adds.Go(func() error { return dir.AddHolder(addCtx, u) })
	}
	for _, u := range r.unlocked {
		adds.Go(func() error { return dir.Put(addCtx, u.AOR, passwordRecord(u.Since, u.Password)) })
	}
	if err := adds.Wait(); err != nil {
		return fmt.Errorf("restore the subscribers: %w", err)
	}
	if err := dir.storePlan(ctx, r.records); err != nil {
		return fmt.Errorf("restore the dial plan: %w", err)
	}
	return nil
}

// plan decides a restore from the ring's subscribers, its dial plan, and its records of the backup's keys.
func (s Saved) plan(domain string, present []User, now *state.State, stored map[string][]kv.Record) (Restoration, error) {
	r, saved := Restoration{Theirs: map[string]bool{}, Only: s.Only, records: changeSet{}}, s.state()
	if s.Only != "" && saved.HolderOf(s.Only) == 0 {
		return r, saveduser.Missing(s.Only)
	}
	held, gone := map[string]bool{}, map[string]bool{} // gone: a user of the backup who stays away
	locked := map[string]bool{}
	for _, u := range present {
		locked[u.AOR] = u.isLocked() && !u.Cluster
		was := saved.HolderOf(u.AOR)
		if held[u.AOR] = true; was == u.Holder() && u.Since != 0 || was != u.Holder() && (was != 0 || !u.Cluster) {
			r.Theirs[u.AOR] = was == u.Holder()
		}
	}
	for _, u := range s.Users {
		impi := strings.TrimPrefix(u.AOR, "sip:")
		theirs, known := r.Theirs[u.AOR]
		switch wanted := s.Only == "" || s.Only == u.AOR; {
		case known && !theirs, !held[u.AOR] && s.hasBecomeGroup(userPart(impi), now):
			if s.Only == u.AOR {
				return r, saveduser.Taken(u.AOR)
			}
			if gone[impi], r.Theirs[u.AOR] = true, false; wanted {
				r.Displaced = append(r.Displaced, impi)
			}
		case locked[u.AOR] && !u.isLocked() && wanted && s.returnsPasswords():
			r.unlocked = append(r.unlocked, u)
			r.Returning = append(r.Returning, impi)
		case held[u.AOR]:
		case wanted:
			r.users, r.Returning, r.Theirs[u.AOR] = append(r.users, u), append(r.Returning, impi), true
		default:
			gone[impi] = true
		}
	}
	rerouted := s.rerouted(now)
	for _, key := range slices.Sorted(maps.Keys(s.Shared)) {
		for _, record := range s.Shared[key] {
			impi, current := userOfRecord(saved, domain, key, record)
			_, has := kv.Find(stored[key], record.Name)
			if has || record.Value == nil || !current || gone[impi] || s.Only != "" && s.Only != "sip:"+impi {
				continue
			}
			if route, ok := routeIn(key, record); ok && route.Incoming && rerouted[route.Match] {
				continue
			}
			if strings.HasPrefix(key, mmtelPrefix) {
				r.Forwardings = append(r.Forwardings, saveduser.Forwardings(decodeMMTel(impi, record.Value), state.MMTel{})...)
			}
			r.records[key] = append(r.records[key], boundRecord(saved, domain, key, record, gone))
		}
	}
	slices.Sort(r.Returning)
	slices.Sort(r.Displaced)
	slices.SortStableFunc(r.Forwardings, func(a, b api.Forwarding) int { return cmp.Compare(a.User, b.User) })
	return r, nil
}

// state has the subscribers of a backup.
func (s Saved) state() *state.State {
	var cmds []state.Command
	st := state.New()
	for _, u := range s.Users {
		cmds = append(cmds, listingCommands(st, strings.TrimPrefix(u.AOR, "sip:"), listing{Subscriber: true, Since: u.Since})...)
	}
	st, _ = st.Apply(1, cmds) // a user whom it refuses holds nothing
	return st
}

// rerouted returns the incoming numbers that have got a route since the backup. They keep the routes of now.
func (s Saved) rerouted(now *state.State) map[string]bool {
	numbers := map[string]bool{}
	for route := range now.Routes() {
		if !route.Incoming {
			break
		}
		key, name := routeKey(route)
		if saved, _ := kv.Find(s.Shared[key], name); saved.Value == nil {
			numbers[route.Match] = true
		}
	}
	return numbers
}

func routeIn(key string, r kv.Record) (route state.Route, ok bool) {
	ok = strings.HasPrefix(key, routesPrefix) && peers.Decoding.Unmarshal(r.Value, &route) == nil
	return route, ok
}

// hasBecomeGroup reports whether a group or a room has got a number since the backup.
func (s Saved) hasBecomeGroup(number string, now *state.State) bool {
	if e, _ := now.Extension(number); !e.Answers() {
		return false
	}
	was, _ := kv.Find(s.Shared[extensionKey(number)], number)
	return !decodeExtension(number, was.Value).Answers()
}

// userOfRecord returns the IMPI whose own a record of the dial plan is, or "". current is false for
// what an earlier holder than that of the backup has left.
func userOfRecord(saved *state.State, domain, key string, r kv.Record) (impi string, current bool) {
	impi, since := cutHolder(r.Name)
	switch {
	case strings.HasPrefix(key, mmtelPrefix), strings.HasPrefix(key, callersPrefix):
	case strings.HasPrefix(key, extensionsPrefix) && !decodeExtension(impi, r.Value).Answers():
		impi += "@" + domain
		if sub, _ := saved.Subscription(impi); sub.Since != since && since == 0 {
			return "", true // an attendant's hours
		}
	default:
		return "", true
	}
	sub, listed := saved.Subscription(impi)
	return impi, !listed || sub.Since == since
}

// boundRecord returns a record of the dial plan that names the holders of a backup, and gives none
// who is gone the right to a night switch.
func boundRecord(saved *state.State, domain, key string, r kv.Record, gone map[string]bool) kv.Record {
	switch name, _ := cutHolder(r.Name); {
	case strings.HasPrefix(key, mmtelPrefix):
		u := decodeMMTel(name, r.Value)
		u.Internal = saveduser.Marks(saved, domain, u.Internal, u.Targets())
		return serviceRecord(r.Name, u)
	case strings.HasPrefix(key, extensionsPrefix):
		e := decodeExtension(name, r.Value)
		e.Internal = saveduser.Marks(saved, domain, e.Internal, e.Targets())
		for impi := range gone {
			e, _ = e.WithoutNightUser(impi)
		}
		return serviceRecord(r.Name, e)
	}
	if route, ok := routeIn(key, r); ok {
		r.Value, _ = cbor.Marshal(saved.Bind(route)) // its types always encode
	}
	return r
}

// ownedNamed is Owned for the records of one name, of present and former holders.
func (dir *Directory) ownedNamed(key, name string) ([]kv.Record, error) {
	stored, err := dir.ofAllHolders(key)
	return slices.DeleteFunc(plain(stored), func(r kv.Record) bool { return !isNamed(r.Name, name) }), err
}
