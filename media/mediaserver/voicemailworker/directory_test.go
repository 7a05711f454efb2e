package voicemailworker

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/voicemail"
)

// directory is a voicemail group without calls, with a cluster state of its own.
type directory struct {
	role.Host
	*group
	t  *testing.T
	mu sync.Mutex
	st *state.State
}

func (d *directory) State() *state.State {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.st
}

func (d *directory) Propose(cmd state.Command, done func(state.Result, error)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	st, results := d.st.Apply(d.st.Index()+1, []state.Command{cmd})
	d.st = st
	done(results[0], results[0].Check())
}

func (d *directory) apply(cmds ...state.Command) {
	for _, cmd := range cmds {
		d.Propose(cmd, func(_ state.Result, err error) { d.check(err) })
	}
}

func (d *directory) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func newDirectory(t *testing.T, first ...state.Command) *directory {
	d, env := &directory{t: t, st: state.New()}, newEnv(t)
	d.apply(append(first, state.Command{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
		state.Command{PutWorker: &state.Worker{ID: "v1", Kind: state.Voicemail, Node: "n1"}})...)
	env.Group, _ = d.st.VoicemailGroup()
	env.Host, env.Log, env.Serving = d, slog.New(slog.DiscardHandler), func() bool { return true }
	d.group = &group{env: env, store: loadStore(env, 1<<20), changing: make(chan struct{}, 1), ctx: t.Context()}
	d.store.Audio = kvtest.Chunks{Records: d.store}
	d.admin = mediaserver.Admin{Store: d.store, Domain: "example.org"}
	return d
}

// serve runs the worker for a second.
func (d *directory) serve() {
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Second)
	defer cancel()
	d.ctx = ctx
	d.maintain()
}

func (d *directory) ask(op api.MediaOp, user string) any {
	d.t.Helper()
	result, err := d.answer(d.t.Context(), api.MediaQuery{Op: op, User: user, ID: "m1"})
	d.check(err)
	return result
}

// storeReleased stores a mailbox as version 0.1.0 does, with PIN, greeting and a message.
func (d *directory) storeReleased() {
	audio, err := kv.Write(d.t.Context(), d.store, make([]byte, 800))
	d.check(err)
	greeting, _ := json.Marshal(audio)
	message, _ := json.Marshal(voicemail.Message{Audio: audio})
	put(d.t, d.store, user, nil, kv.Record{Name: "voicemail/settings", Value: []byte(`{"retention_days":2}`)}, kv.Record{Name: "voicemail/pin", Value: []byte("{}")},
		kv.Record{Name: "voicemail/greeting", Value: greeting}, kv.Record{Name: "voicemail/message/m1", Value: message, TTL: 24 * time.Hour})
	d.check(d.publish(d.t.Context(), d.st, map[string]state.UserServices{user: {RingSeconds: 20}}))
}

func local(impi, identity string) state.Command {
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{IMPI: impi, Identities: []state.Identity{{URI: identity}}}}}}
}

var (
	upgrade   = state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}
	removeAnn = state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "ann"}}
)

// The worker is down while the commands apply.
func TestTheNextHolderOfANumberGetsNothingOfTheLast(t *testing.T) {
	external := func(impi string) state.Command {
		return state.Command{PutExternal: &state.PutExternal{Subscriber: local(impi, user).PutSubscribers.Subscribers[0]}}
	}
	ann, moved := local("ann", user), local("ann", "sip:2@example.org")
	deregister := state.Command{RemoveExternal: &state.RemoveExternal{IMPI: "ann", Revision: 1}}
	type commands = []state.Command
	for _, tt := range []struct {
		name              string
		first             state.Command
		then              commands
		served, hss, kept bool
	}{
		{name: "an upgrade and a new password change nothing", first: ann, then: commands{upgrade, ann}, kept: true},
		{name: "removed and added at once", first: ann, then: commands{upgrade, removeAnn, ann}, served: true},
		{name: "the same before the worker's first start", first: ann, then: commands{upgrade, removeAnn, ann}},
		{name: "the same during a rolling upgrade", first: ann, then: commands{removeAnn, ann, upgrade}, served: true},
		{name: "the number moves to another subscriber", first: ann, then: commands{upgrade, moved, local("ben", user)}, served: true},
		{name: "a release left it", first: moved, then: commands{upgrade}},
		{name: "a release left it beside an outside HSS", first: moved, then: commands{upgrade, local("ben", user)}, served: true, hss: true},
		{name: "an external user deregisters", first: external("ann"), then: commands{upgrade, deregister}, served: true, hss: true, kept: true},
		{name: "an external user was away at the upgrade", first: moved, then: commands{upgrade, external("eve")}, served: true, hss: true, kept: true},
		{name: "another external user gets the number", first: external("ann"), then: commands{upgrade, deregister, external("ben")}, served: true, hss: true},
		{name: "an external user is removed and comes again", first: external("ann"), then: commands{upgrade, removeAnn, external("ann")}, served: true, hss: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDirectory(t, tt.first)
				d.outsideHSS = tt.hss
				if d.storeReleased(); tt.served {
					d.serve()
				}
				d.apply(tt.then...)
				for _, when := range []string{"at its start", "later"} {
					b, err := voicemail.Open(t.Context(), ownedStore{d.store, tt.hss}, user)
					if err != nil || b.Exists() != tt.kept || b.HasPIN() != tt.kept || (b.Greeting.Size > 0) != tt.kept {
						t.Fatalf("%s the worker gives a call %+v, %v", when, b, err)
					}
					d.serve()
				}
				all := d.ask(api.ListMailboxes, "").(api.MailboxPage).Mailboxes
				if u := d.st.UserServices(user); len(all) != 1 || all[0].SetAsideUntil.IsZero() != tt.kept || u.Mailbox() != tt.kept || u.Vacated {
					t.Fatalf("the list is %+v, and the state has %+v", all, u)
				}
				d.ask(api.GetMessage, all[0].User)
				d.ask(api.GetGreeting, all[0].User)
				time.Sleep(48 * time.Hour)
				if all := d.ask(api.ListMailboxes, "").(api.MailboxPage).Mailboxes; (len(all) > 0) != tt.kept {
					t.Errorf("after the retention the list is %+v", all)
				}
			})
		})
	}
}

func TestAMailboxIsRemovedAfterItsSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDirectory(t, local("ann", user))
		d.storeReleased()
		d.apply(upgrade, removeAnn)
		if b := d.ask(api.ShowMailbox, user).(api.Mailbox); len(b.Messages) != 1 || b.SetAsideUntil.IsZero() {
			t.Errorf("got %+v", b)
		}
		d.ask(api.RemoveMailbox, user)
		if page := d.ask(api.ListMailboxes, "").(api.MailboxPage); len(page.Mailboxes) > 0 || page.Storage.Bytes > 0 {
			t.Errorf("%+v and %d bytes are left", page.Mailboxes, page.Storage.Bytes)
		}
	})
}

func TestAStoreThatIsLoadedLateLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDirectory(t, local("ann", user), upgrade)
		d.ask(api.SetMailbox, user)
		saved, env := d.store.records(user), d.env
		env.Store = newEnv(t).Store
		d.store = loadStore(env, 1<<20)
		d.apply(state.Command{Set: &state.Set{Name: restoringSetting, Value: "x"}})
		if d.serve(); !d.st.UserServices(user).Mailbox() {
			t.Error("the mailbox is withdrawn during the restore")
		}
		d.apply(state.Command{Set: &state.Set{Name: restoringSetting}})
		if d.serve(); d.st.UserServices(user).Mailbox() {
			t.Error("calls go to a mailbox that was not restored")
		}
		put(t, d.store, user, nil, saved...)
		if d.serve(); !d.st.UserServices(user).Mailbox() {
			t.Error("a mailbox that was loaded later takes no calls")
		}
	})
}

func TestAMailboxIsNotChangedBeforeItIsLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDirectory(t, local("ann", user), local("eve", "sip:eve@example.org"), upgrade)
		d.ask(api.SetMailbox, user)
		saved, env := d.store.records(user), d.env
		env.Store = newEnv(t).Store
		d.store = loadStore(env, 1<<20)
		d.admin.Store = d.store
		d.apply(state.Command{Set: &state.Set{Name: restoringSetting, Value: "x"}})
		waits := func(op api.MediaOp, user string) {
			t.Helper()
			if _, err := d.answer(t.Context(), api.MediaQuery{Op: op, User: user}); !strings.Contains(fmt.Sprint(err), "yet to load") {
				t.Errorf("%v: %v", op, err)
			}
		}
		waits(api.ListMailboxes, "")
		waits(api.ShowMailbox, user)
		waits(api.SetMailbox, user)
		d.ask(api.SetMailbox, "sip:eve@example.org")
		waits(api.RemoveMailbox, "sip:eve@example.org")
		d.apply(removeAnn, local("ben", user))
		d.ask(api.ListMailboxes, "")
		waits(api.SetMailbox, user)
		put(t, d.store, user, nil, saved...)
		d.ask(api.SetMailbox, user)
		if all := d.ask(api.ListMailboxes, "").(api.MailboxPage).Mailboxes; len(all) != 3 {
			t.Errorf("got %+v, want those of ann, ben and eve", all)
		}
	})
}

// manyMailboxes makes them one by one, so a change that scans the others would not end.
func manyMailboxes(t *testing.T, n int) {
	d := newDirectory(t, upgrade)
	identity := func(i int) string { return fmt.Sprintf("sip:%06d@example.org", i) }
	for i := range n {
		d.apply(local(fmt.Sprint(i), identity(i)))
		d.ask(api.SetMailbox, identity(i))
	}
	listed := 0
	for q := (api.MediaListQuery{Limit: 700}); listed == 0 || q.After != ""; {
		page, err := d.admin.Mailboxes(t.Context(), q)
		d.check(err)
		for _, b := range page.Mailboxes {
			if b.User != identity(listed) || !d.st.UserServices(b.User).Mailbox() {
				t.Fatalf("row %d is %s, with %+v", listed, b.User, d.st.UserServices(b.User))
			}
			listed++
		}
		q.After = page.Next
	}
	if listed != n {
		t.Errorf("%d of %d are listed", listed, n)
	}
}

func TestMailboxesAreListedInPages(t *testing.T) { manyMailboxes(t, 2100) }

func TestAGroupsMailboxEndsWithIt(t *testing.T) {
	const team = "sip:60@example.org"
	group := state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"21"}, Strategy: state.RingAll, RingSeconds: 20}}.Put()
	removal, latest := state.Extension{Number: "60"}.Put(), state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}
	for name, c := range map[string]struct {
		cmds []state.Command
		kept bool
	}{
		"an upgrade and an edit keep it":     {[]state.Command{latest, group}, true},
		"a removal ends it":                  {[]state.Command{latest, removal}, false},
		"an earlier schema has left it":      {[]state.Command{removal, latest}, true},
		"the next group does not get it":     {[]state.Command{removal, latest, group}, false},
		"nor one that follows in an instant": {[]state.Command{latest, removal, group}, false},
	} {
		t.Run(name, func(t *testing.T) {
			domain := state.Command{Set: &state.Set{Name: state.DomainSetting, Value: "example.org"}}
			d := newDirectory(t, state.Command{RaiseSchema: &state.RaiseSchema{To: state.GroupMailboxVersion - 1}}, domain, group)
			d.ask(api.SetMailbox, team)
			d.apply(c.cmds...)
			if b, err := voicemail.Open(t.Context(), ownedStore{store: d.store}, team); err != nil || b.Enabled != c.kept {
				t.Errorf("calls see %+v, %v", b, err)
			}
			d.check(d.audit(t.Context()))
			if all := d.ask(api.ListMailboxes, "").(api.MailboxPage).Mailboxes; len(all) != 1 || all[0].SetAsideUntil.IsZero() != c.kept {
				t.Errorf("the mailboxes are %+v", all)
			}
		})
	}
}

func TestAGroupKeepsItsMailboxUntilASubscriberGetsTheNumber(t *testing.T) {
	const team = "sip:60@example.org"
	group := state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"21"}, Strategy: state.RingAll, RingSeconds: 20}}
	d := newDirectory(t, upgrade, group.Put())
	d.ask(api.SetMailbox, team)
	d.check(d.audit(t.Context()))
	if b, err := voicemail.Open(t.Context(), ownedStore{store: d.store}, team); err != nil || !b.Enabled || !d.st.UserServices(team).Mailbox() {
		t.Fatalf("calls see %+v, %v", b, err)
	}
	d.apply(state.Extension{Number: "60"}.Put(), local("ben", team))
	if d.ask(api.ShowMailbox, team).(api.Mailbox).Enabled {
		t.Error("the subscriber has the group's mailbox")
	}
}
