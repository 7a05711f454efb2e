package configure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/backend/profiles"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/provisioning"
	"bellwether/controller/state"
	"bellwether/cscf/service"
)

// draft is a copy of all that an export is made of. A trial changes it.
type draft struct {
	sys      *System
	domain   string
	plan     *trunking.Admin // whose State has all subscribers, also in a ring
	settings []api.Setting   // that there are; their values are in the state

	sites     map[string]string // of a ring's users, by IMPI
	ofCluster map[string]bool   // the users that a ring has from the cluster beside it

	// The media server's part, by canonical SIP URI.
	mailboxes  map[string]api.StoredMailbox
	holders    map[string][]state.Holder // of a mailbox's members, when it was stored
	attendants map[string]api.ConfigAttendant
	media      api.MediaConfigPage // only its settings
}

// load reads a system.
func (s *System) load(ctx context.Context) (d *draft, err error) {
	d = &draft{sys: s, plan: s.Plan().Draft(), mailboxes: map[string]api.StoredMailbox{}, holders: map[string][]state.Holder{}, attendants: map[string]api.ConfigAttendant{}}
	d.domain, d.plan.Identity = d.plan.Home.Domain, func(name string) (string, error) { return s.Identity(d.plan.State, name) }
	if d.settings, err = s.Settings(ctx); err != nil {
		return nil, err
	}
	if s.Ring != nil {
		err = d.loadRingUsers(ctx)
	}
	if err == nil {
		err = d.loadMedia(ctx)
	}
	return d, err
}

// loadRingUsers puts them into the state, which has no secrets, and no users before the ring has a dial plan.
func (d *draft) loadRingUsers(ctx context.Context) error {
	users, err := d.sys.Ring.Users(ctx)
	if err != nil {
		return err
	}
	d.sites, d.ofCluster = make(map[string]string, len(users)), map[string]bool{}
	subs, since := make([]state.Subscriber, len(users)), make(map[string]uint64, len(users))
	for i, u := range users {
		subs[i], _ = merge.Stored(u.NewSubscriber, d.domain) // its identity is canonical
		subs[i].Since, since[u.IMPI], d.sites[u.IMPI] = u.Since, u.Since, u.Site
		if u.OfCluster {
			d.ofCluster[u.IMPI] = true
		}
	}
	var cmds []state.Command
	for sub := range d.plan.State.Subscribers() {
		if now, ok := since[sub.IMPI]; !ok || now != sub.Since { // the dial plan is a moment behind
			cmds = append(cmds, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: sub.IMPI}})
		}
	}
	for part := range slices.Chunk(subs, batch) {
		cmds = append(cmds, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: part, Restore: true}})
	}
	for _, cmd := range cmds {
		if err := d.plan.Stage(cmd); err != nil {
			return fmt.Errorf("read the ring's users: %w", err)
		}
	}
	return nil
}

// batch is how many subscribers go into one command.
const batch = state.MaxSubscribers / 2

func (d *draft) loadMedia(ctx context.Context) error {
	for q := (api.MediaListQuery{Limit: api.MaxPage}); ; {
		page, err := ask[api.MediaConfigPage](ctx, d.sys, api.MediaQuery{Op: api.ExportMedia, List: q})
		if err != nil {
			return err
		}
		if q.After == "" {
			d.media = api.MediaConfigPage{Voicemail: page.Voicemail, SMTPPasswordMissing: page.SMTPPasswordMissing, OperatorProblem: page.OperatorProblem}
		}
		for _, b := range page.Mailboxes {
			if !d.plan.State.UserServices(b.User).Vacated { // else it is about to be set aside
				d.putMailbox(b)
				err = cmp.Or(err, d.publish(b.User))
			}
		}
		for _, at := range page.Attendants {
			d.attendants[at.Number] = at
			err = cmp.Or(err, d.publish(at.Number))
		}
		if q.After = page.Next; q.After == "" || err != nil {
			return err
		}
	}
}

func (d *draft) putMailbox(b api.StoredMailbox) {
	d.mailboxes[b.User] = b
	delete(d.holders, b.User)
	for _, member := range b.Members {
		d.holders[b.User] = append(d.holders[b.User], d.plan.State.HolderOf(member))
	}
}

// mayHaveMailbox is false for a number whose group an earlier version has removed without its mailbox.
func (d *draft) mayHaveMailbox(identity string) bool {
	_, subscribed := d.plan.State.PrivateIdentity(identity)
	return subscribed || service.IsGroup(d.plan.State, d.domain, identity)
}

// publish has the dial plan know whether an identity has a mailbox or an attendant.
func (d *draft) publish(identity string) error {
	_, mailbox := d.mailboxes[identity]
	_, attendant := d.attendants[identity]
	if now := d.plan.State.UserServices(identity); now.Mailbox() == mailbox && now.Attendant == attendant && !now.Vacated {
		return nil
	}
	services := state.UserServices{Attendant: attendant}
	if mailbox {
		services.RingSeconds, services.Owner = state.DefaultRingSeconds, cmp.Or(d.plan.State.OwnerOf(identity), state.GroupOwner)
	}
	return d.plan.Stage(state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{{Identity: identity, Services: services}}}})
}

// short returns an identity without what every command adds to it.
func (d *draft) short(identity string) string {
	if user, ok := strings.CutSuffix(strings.TrimPrefix(identity, "sip:"), "@"+d.domain); ok && !strings.ContainsAny(user, ":@!|") && !strings.HasPrefix(user, "+") {
		return user
	}
	return strings.TrimPrefix(identity, "tel:")
}

// long is the reverse of short.
func (d *draft) long(name string) string {
	if name = provisioning.WithScheme(name); strings.Contains(name, ":") {
		return name
	}
	return "sip:" + name + "@" + d.domain
}

func (d *draft) userName(impi string) string { return strings.TrimSuffix(impi, "@"+d.domain) }

// isOperators reports whether a subscriber is one that an operator manages here.
func (d *draft) isOperators(impi string) bool {
	return !d.ofCluster[impi] && impi != api.WebCallUser+"@"+d.domain
}

// profiles returns the filter criteria of the draft.
func (d *draft) profiles() *profiles.Admin {
	a := d.sys.Cluster.Profiles()
	a.State, a.Identity, a.Record = d.plan.State, d.plan.Identity, func(context.Context, string, string, string) {}
	a.Propose = func(_ context.Context, cmd state.Command) error { return d.plan.Stage(cmd) }
	return a
}

// setting returns the value that the state has. That of a PN has its own site's area code.
func (d *draft) setting(name string) (string, bool) {
	if ring := d.plan.Ring; ring != nil {
		return ring.Sites.InArea(d.plan.State, "").Setting(name)
	}
	return d.plan.State.Setting(name)
}

func mapped(all []string, f func(string) string) (result []string) {
	for _, text := range all {
		result = append(result, f(text))
	}
	return result
}

// unless returns a value, or zero if that is the default.
func unless[T comparable](standard, value T) (zero T) {
	if value == standard {
		return zero
	}
	return value
}

// optional returns a value, or nil if that is the default.
func optional[T comparable](standard, value T) *T {
	if value == standard {
		return nil
	}
	return &value
}

// hiddenIf returns what an export has of a secret.
func hiddenIf(stored bool) *api.Secret {
	if stored {
		return new(api.Secret)
	}
	return nil
}
