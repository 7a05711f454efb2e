package configure

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/provisioning"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
)

func (d *draft) exportUsers(e *export) {
	services := map[string]api.UserServices{}
	all, _ := d.plan.UserServices(context.Background(), "") // it only reads the state
	for _, s := range all {
		services[s.IMPI] = s
	}
	for sub := range d.plan.State.Subscribers() {
		if !d.isOperators(sub.IMPI) {
			continue
		}
		u := d.account(e, sub)
		caller := d.plan.State.Caller(sub.IMPI)
		u.Class, u.CallerID, u.MaxCalls, u.MaxMinutes = caller.Class, caller.Number, limitText(caller.MaxCalls), limitText(caller.MaxMinutes)
		u.EmergencyCallerID, u.Networks = caller.EmergencyNumber, caller.Networks.List()
		if s, any := services[sub.IMPI]; any {
			addServices(e, &u, s)
		}
		if _, mailbox := d.mailboxes[d.plan.DefaultIdentity(sub.IMPI)]; mailbox || !u.External || !reflect.DeepEqual(u, api.ConfigUser{User: u.User, External: true}) {
			e.Users = append(e.Users, u)
		}
	}
}

// account returns the name, the identities and the kinds of secrets of a subscriber.
func (d *draft) account(e *export, sub state.Subscriber) api.ConfigUser {
	u := api.ConfigUser{User: d.userName(sub.IMPI), Name: sub.Name, External: d.plan.State.External(sub.IMPI)}
	if u.External {
		return u
	}
	n := merge.Loaded(sub)
	if len(n.Identities) > 1 || n.Identities[0].URI != "sip:"+n.IMPI {
		for i := range n.Identities {
			n.Identities[i].URI = d.short(n.Identities[i].URI)
		}
		u.Identities = provisioning.Notation(n.Identities)
	}
	u.Realm, u.Algorithm = unless(provisioning.RealmOf(n.IMPI), n.Realm), algorithmOf(n)
	// A new secret would let such a user in, which is for an import to do.
	reason := sub.Lockout()
	suspended := reason == state.DisabledByImport || reason == state.ImportPending
	if n.AKA != nil {
		u.SIM, u.Password, u.AMF = new(api.Secret), hiddenIf(n.HasPassword()), unless(api.DefaultAMF, n.AKA.AMF)
		e.secret(n.AKA.Locked() && !suspended, "user", u.User, "sim")
	}
	if site := d.sites[sub.IMPI]; site != "" && slices.Contains(d.siteNames(), d.plan.Ring.Sites.SiteOf(site)) {
		u.Site = d.plan.Ring.Sites.SiteOf(site)
	}
	e.secret(n.HA1.Locked() && !suspended, "user", u.User, "password")
	return u
}

// siteNames returns the site of each PN.
func (d *draft) siteNames() []string {
	return mapped(slices.Sorted(maps.Keys(d.plan.Ring.Names)), d.plan.Ring.Sites.SiteOf)
}

// algorithmOf returns the one algorithm that a password is stored for; "" for both or none.
func algorithmOf(n api.NewSubscriber) string {
	switch md5, sha256 := n.HA1.MD5+n.ShortHA1.MD5 != "", n.HA1.SHA256+n.ShortHA1.SHA256 != ""; {
	case md5 == sha256:
		return ""
	case md5:
		return string(digest.MD5)
	}
	return string(digest.SHA256)
}

func limitText(limit int) string {
	switch limit {
	case 0:
		return ""
	case state.Unlimited:
		return api.Unlimited
	}
	return strconv.Itoa(limit)
}

func (t *trial) impi(u *api.ConfigUser) string { return api.QualifiedIMPI(u.User, t.domain) }

func (t *trial) nameOf(u *api.ConfigUser) string { return "user " + t.userName(t.impi(u)) }

// fetchUsers names the users of an outside HSS by their IMPIs, also before their first registration.
// It ends at the first that fails, since an HSS that is down takes seconds for each.
func (s *System) fetchUsers(ctx context.Context, users []api.ConfigUser) *api.ConfigProblem {
	for i := range users {
		if u := &users[i]; u.External && s.Cluster != nil {
			impi, err := s.Cluster.FetchUser(ctx, u.User)
			if err != nil {
				return &api.ConfigProblem{Object: "user " + u.User, Line: u.Line, Error: *coded(err)}
			}
			u.User = strings.TrimSuffix(impi, "@"+s.Plan().Home.Domain)
		}
	}
	return nil
}

var accountFields = []string{"name", "external", "identities", "password", "realm", "algorithm", "sim", "amf"}

// tryUsers stores the subscribers in one import, and then their sites and classes.
func (t *trial) tryUsers() {
	var updates []api.SubscriberUpdate
	var changed []api.NewSubscriber
	imported := merge.New(t.domain, false)
	for i := range t.request.Config.Users {
		u := &t.request.Config.Users[i]
		name := t.nameOf(u)
		if !t.differs(name, accountFields...) {
			continue
		}
		update, next, err := t.mergeUser(imported, name, u)
		if failed := t.fail(name, "", err); !failed && next != nil {
			updates, changed = append(updates, update), append(changed, *next)
		}
	}
	t.warn(imported.Result.Warnings.Of(api.OutsideForwarding)...)
	t.stageUsers(changed)
	if len(updates) > 0 {
		t.addAll("the users", func(ctx context.Context) error { return t.storeUsers(ctx, updates) })
	}
	if t.handedOver {
		t.pruned = t.indexed()
	}
	for i := 0; i < len(t.request.Config.Users) && len(t.result.Problems) == 0; i++ {
		u := &t.request.Config.Users[i]
		name := t.nameOf(u)
		t.fail(name, "site", t.trySite(name, u))
		t.tryCaller(name, u)
	}
}

// mergeUser returns the update for a user, and the subscriber after it; nil if that stays as it is.
func (t *trial) mergeUser(imported *merge.Import, name string, u *api.ConfigUser) (update api.SubscriberUpdate, next *api.NewSubscriber, err error) {
	store := merge.State{State: t.plan.State}
	old, exists := store.Subscriber(t.impi(u))
	update.NewSubscriber = api.NewSubscriber{IMPI: t.impi(u), Name: u.Name, NoName: u.Name == "" && old.Name != ""}
	switch external := t.plan.State.External(update.IMPI); {
	case !t.isOperators(update.IMPI):
		return update, nil, api.Errorf(api.Conflict, "this subscriber belongs to the cluster's own workers, or to the cluster beside the ring").Advise("leave it out")
	case u.External && !exists:
		return update, nil, api.Errorf(api.NotFound, "no outside HSS is configured").Advise("leave external out, or add the HSS to each node's own file")
	case u.External != external:
		return update, nil, api.Errorf(api.Conflict, "external is %t for the stored user", external).Advise("write that, or remove the user first")
	case !external:
		err = t.addAccount(&update, name, u, old)
	}
	if err = cmp.Or(err, update.Check()); err != nil {
		return update, nil, err
	}
	changed, err := imported.Merge(store, []api.SubscriberUpdate{update})
	if err != nil || len(changed) == 0 {
		return update, nil, err
	}
	if t.sys.Ring != nil {
		if refusal := t.sys.Ring.CheckUser(changed[0]); refusal != nil {
			return update, nil, refusal
		}
	}
	if t.noteSecrets(name, old, changed[0]); old.Name != "" && u.Name != "" && u.Name != old.Name && !t.request.Rollback {
		t.warn(name + " keeps password, messages and forwardings; if " + u.Name + " is another person, first run 'bellwether user remove " + api.ShellQuote(u.User) + "'")
	}
	for _, id := range slices.Concat(old.Identities, changed[0].Identities) {
		has := func(other api.Identity) bool { return other.URI == id.URI }
		if had := slices.ContainsFunc(old.Identities, has); had != slices.ContainsFunc(changed[0].Identities, has) {
			t.setAside(id.URI)
			t.handedOver = t.handedOver || had
		}
	}
	return update, &changed[0], nil
}

// addAccount gives an update the identities and secrets of a user. The realm and the algorithm belong
// to the password, and the AMF to the SIM, so they change only with those.
func (t *trial) addAccount(update *api.SubscriberUpdate, name string, u *api.ConfigUser, old api.NewSubscriber) (err error) {
	if update.Identities, err = provisioning.Identities(strings.Join(mapped(strings.Fields(u.Identities), t.longInNotation), " "), update.IMPI); err != nil {
		return err
	}
	algorithm, realm := cmp.Or(u.Algorithm, algorithmOf(old)), cmp.Or(u.Realm, old.Realm, provisioning.RealmOf(update.IMPI))
	wanted := u.Password != nil || old.IMPI == "" && u.SIM == nil
	differs := algorithm != algorithmOf(old) || realm != old.Realm
	switch {
	case u.Password != nil && (u.Password.None || u.Password.Value != "" || u.Password.HA1 != nil && len(u.Password.HA1) != 4), u.SIM != nil && u.SIM.None:
		return api.Errorf(api.Invalid, "a password or a SIM cannot be taken away").Advise("use 'bellwether subscriber add --replace'")
	case u.Password.Given():
		h := u.Password.HA1
		realm = cmp.Or(u.Realm, provisioning.RealmOf(update.IMPI)) // the hashes are made with it
		update.HA1, update.ShortHA1 = only(algorithm, api.Credentials{MD5: h[0], SHA256: h[1]}), only(algorithm, api.Credentials{MD5: h[2], SHA256: h[3]})
	case wanted && !old.HasPassword(), differs && old.HA1.Locked():
		update.HA1 = only(algorithm, api.LockedCredentials())
	case differs && old.HasPassword():
		t.warn(name + ": the realm and the algorithm stay as they are, since the file has no password")
		realm = old.Realm
	}
	update.Realm = realm
	switch amf := cmp.Or(u.AMF, cmp.Or(old.AKA, new(api.AKA)).AMF); {
	case u.SIM.Given():
		k, opc, _ := strings.Cut(u.SIM.Value, " ")
		update.AKA = &api.AKA{K: k, OPc: opc}
		update.AKA.AMF, err = provisioning.AMF(amf)
	case old.AKA != nil || u.SIM != nil:
		update.AKA = new(*cmp.Or(old.AKA, api.LockedAKA()))
		update.AKA.AMF, err = provisioning.AMF(amf)
	case u.AMF != "" && !t.request.Rollback:
		return api.Errorf(api.Invalid, "there is an amf, but no SIM").Advise("add sim, or leave amf out")
	}
	return err
}

// longInNotation is long for a word of provisioning.Identities.
func (t *trial) longInNotation(word string) string {
	if identity := strings.TrimPrefix(word, "!"); identity != "" && identity != "|" {
		return strings.TrimSuffix(word, identity) + t.long(identity)
	}
	return word
}

// only returns the hashes of an algorithm; "" is both.
func only(algorithm string, c api.Credentials) api.Credentials {
	switch digest.Algorithm(algorithm) {
	case digest.MD5:
		c.SHA256 = ""
	case digest.SHA256:
		c.MD5 = ""
	}
	return c
}

func (t *trial) noteSecrets(name string, old, next api.NewSubscriber) {
	switch {
	case next.HA1.Locked() || old.HA1 == next.HA1 && old.ShortHA1 == next.ShortHA1, !old.HasPassword() && next.AKA != nil: // an export shows the last
	case old.HA1.Locked() || !old.HasPassword():
		t.supply(name, "password")
	default:
		t.replaceSecret(name, "password")
	}
	switch {
	case old.AKA == nil || old.AKA.K == next.AKA.K && old.AKA.OPc == next.AKA.OPc:
	case old.AKA.Locked():
		t.supply(name, "sim")
	default:
		t.replaceSecret(name, "sim")
	}
}

// stageUsers puts subscribers into the draft. Those of one command may exchange identities.
func (t *trial) stageUsers(all []api.NewSubscriber) {
	for part := range slices.Chunk(all, batch) {
		var put state.PutSubscribers
		for _, n := range part {
			sub, _ := merge.Stored(n, t.domain) // the merge has read it
			if !t.plan.State.External(n.IMPI) {
				put.Subscribers = append(put.Subscribers, sub)
			}
			if _, known := t.sites[n.IMPI]; !known && t.sites != nil {
				t.sites[n.IMPI] = t.plan.Ring.Sites.Self
			}
		}
		var err error
		if len(put.Subscribers) > 0 {
			err = t.plan.Stage(state.Command{PutSubscribers: &put})
		}
		if err != nil && len(part) > 1 { // to find the line
			t.stageUsers(part[:len(part)/2])
			t.stageUsers(part[len(part)/2:])
			continue
		}
		for _, n := range part {
			if err == nil && (n.NoName || t.plan.State.External(n.IMPI)) {
				err = t.plan.Stage(state.Command{Rename: &state.Rename{IMPI: n.IMPI, Name: n.Name}})
			}
		}
		t.fail("user "+t.userName(part[0].IMPI), "", err)
	}
}

func (t *trial) storeUsers(ctx context.Context, updates []api.SubscriberUpdate) error {
	for part := range slices.Chunk(updates, batch) {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if _, err := t.sys.MergeSubscribers(context.WithoutCancel(ctx), part, false, func(api.MergeProgress) {}); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) trySite(name string, u *api.ConfigUser) error {
	switch {
	case u.Site == "" || !t.differs(name, "site"):
		return nil
	case t.plan.Ring == nil:
		return api.Errorf(api.Invalid, "only a ring has sites").Advise("run the command at a PN, or leave the site out")
	}
	site := t.plan.Ring.Sites.SiteOf(t.plan.Ring.Names.Address(u.Site))
	if slices.Contains(t.siteNames(), strings.ToLower(u.Site)) {
		site = strings.ToLower(u.Site)
	} else if !slices.Contains(t.siteNames(), site) {
		return &unknownWord{api.Errorf(api.NotFound, "no PN is at a site %.64q", u.Site).Advise("see 'bellwether pn list'"), u.Site, t.siteNames()}
	}
	update := api.SubscriberUpdate{IMPI: t.impi(u), Intent: api.SetUser}
	if was := t.plan.Ring.Sites.SiteOf(t.sites[update.IMPI]); was == site {
		return nil
	}
	t.sites[update.IMPI], update.Details.Site = site, site
	t.add(name, func(ctx context.Context) error {
		_, err := t.sys.MergeDetails(ctx, []api.SubscriberUpdate{update}, false)
		return err
	})
	return nil
}

// pruneUsers leaves those of an outside HSS, which has them.
func (t *trial) pruneUsers() {
	var impis []string
	for name, u := range unnamed(t, "user", t.before.Users) {
		sub, _ := t.plan.State.Subscriber(t.impi(&u))
		if u.External {
			continue
		}
		if n := merge.Loaded(sub); n.AKA == nil && !n.HA1.Locked() {
			t.loseSecret(name, "password")
		}
		impis = append(impis, sub.IMPI)
		t.fail(name, "", t.plan.Stage(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: sub.IMPI}}))
		for _, id := range sub.Identities {
			t.setAside(id.URI)
		}
	}
	if len(impis) > 0 {
		t.addAll("the users", func(ctx context.Context) error {
			if err := t.sys.RemoveSubscribers(ctx, impis); err != nil {
				return err
			}
			t.sys.await(func(st *state.State) bool {
				return !slices.ContainsFunc(impis, func(impi string) bool { _, listed := st.Subscription(impi); return listed })
			})
			return nil
		})
	}
}
