//go:build !race || soak

package branches

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/service/dialplan"
)

func newSubscriber(user, name, password string) api.NewSubscriber {
	impi, all := user+"@"+domain, provisioning.Algorithms{}
	return api.NewSubscriber{
		IMPI: impi, Name: name, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}},
		HA1: all.Credentials(impi, domain, password), ShortHA1: all.Credentials(user, domain, password),
	}
}

// putUser adds a subscriber, or changes the one that is there.
func (b *branch) putUser(user, name, password string) error {
	return b.admin().AddSubscriber(b.Context(), newSubscriber(user, name, password), true)
}

func (b *branch) merge(intent api.Intent, n api.NewSubscriber) error {
	u := api.SubscriberUpdate{NewSubscriber: n}
	u.Intent = intent
	_, err := b.admin().MergeSubscribers(b.Context(), []api.SubscriberUpdate{u}, false, func(api.MergeProgress) {})
	return err
}

func (b *branch) removeUser(user string) error { return b.admin().RemoveSubscriber(b.Context(), user) }

// holder returns the holder of a user once every PN has the same one, with a name.
func (f *firm) holder(user, name string) (h state.Holder) {
	f.Helper()
	aor := "sip:" + user + "@" + domain
	f.within(time.Minute, func() error {
		first, _ := f.branches[0].Directory.DialPlan()
		h = first.HolderOf(aor)
		return concurrently(f.branches, func(b *branch) error {
			if st, _ := b.Directory.DialPlan(); h == 0 || st.HolderOf(aor) != h || st.NameOf(aor) != name {
				return fmt.Errorf("%v has the holder %d, %q; want %d, %q", b, st.HolderOf(aor), st.NameOf(aor), h, name)
			}
			return nil
		})
	})
	return h
}

func (b *branch) mailboxes() (all []string) {
	b.Helper()
	page, err := b.voicemail().Mailboxes(b.Context(), api.MediaListQuery{})
	b.must(err)
	for _, box := range page.Mailboxes {
		user, id := api.CutSetAside(box.User)
		all = append(all, fmt.Sprintf("%s aside=%t messages=%d", userOf(user), id != "", box.Messages))
	}
	return all
}

func (d *desk) status(to string, hold time.Duration) int {
	r, _ := d.Call(context.Background(), "sip:"+to+"@"+domain, phone.CallOptions{Hold: hold})
	return r.Status
}

func TestEveryPNHasAUsersHolderAndNameWithoutADialPlan(t *testing.T) {
	simulate(t, 2, 1, 0, func(f *firm) {
		hq, ship := f.branches[0], f.branches[2]
		f.must(ship.putUser("21", "Front desk", password))
		first := f.holder("21", "Front desk")
		f.must(hq.putUser("21", "", "new"))
		if s, err := ship.admin().Subscriber(f.Context(), "21"); s.Name != "Front desk" {
			f.Errorf("after a new password the name is %q, %v", s.Name, err)
		}
		f.must(hq.putUser("21", "Réception", "new"))
		if page, err := ship.admin().Subscribers(f.Context(), api.SubscriberQuery{Match: "réc", Limit: 5}); len(page.Subscribers) != 1 {
			f.Errorf("a search for the name finds %v, %v", page.Subscribers, err)
		}
		renamed := f.holder("21", "Réception")
		f.must(hq.merge(api.SetUser, api.NewSubscriber{IMPI: "21@" + domain, NoName: true}))
		if ship.restart(); renamed != first || f.holder("21", "") != first {
			f.Error("a change has made another holder")
		}
		f.must(hq.removeUser("21"))
		f.must(hq.putUser("21", "Ann", password))
		if f.holder("21", "Ann") == first {
			f.Error("the next holder is the same")
		}
	})
}

func TestARingAddsAndSetsOneUser(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		hq, far := f.branches[0], f.branches[1]
		rename := api.NewSubscriber{IMPI: "21@" + domain, Name: "Anne"}
		if err := hq.merge(api.SetUser, rename); err == nil {
			f.Error("a user who does not exist is set")
		}
		f.must(hq.merge(api.AddUser, newSubscriber("21", "Ann", password)))
		first := f.holder("21", "Ann")
		f.must(far.merge(api.AddUser, newSubscriber("21", "Ann", password))) // repeated
		if err := far.merge(api.AddUser, newSubscriber("21", "Bob", "other")); err == nil {
			f.Error("a number that is taken is added")
		}
		f.must(far.merge(api.SetUser, rename))
		if got := far.newDesk("21", password).registration(); f.holder("21", "Anne") != first || got != 200 {
			f.Errorf("after a new name the holder is another, or registers with %d", got)
		}
	})
}

func TestATeamsMailboxIsNotSharedWithAMembersNextHolder(t *testing.T) {
	for _, since := range []uint64{0, 7} { // 0: added by version 0.2.0
		simulate(t, 2, 0, 0, func(f *firm) {
			hq, far, ctx := f.branches[0], f.branches[1], f.Context()
			f.must(hq.putUser("64", "", password))
			f.must(hq.Directory.AddHolder(ctx, directory.User{AOR: "sip:41@" + domain, Since: since, Password: directory.PasswordOf(newSubscriber("41", "", password))}))
			if u, err := far.Directory.LookupUser(ctx, "41"); state.Holder(u.Holder) != f.holder("41", "") {
				f.Errorf("a lookup has another holder than the dial plan: %+v, %v", u, err)
			}
			if box, err := pnadmin.NewMedia(hq.RingSource(), domain).SetMailbox(ctx, "64", api.MailboxChange{Members: []string{"41"}}); len(box.Members) != 1 {
				f.Fatalf("the members are %v, %v", box.Members, err)
			}
			f.must(hq.removeUser("41"))
			f.must(hq.putUser("41", "", "next"))
			if box, err := pnadmin.NewMedia(far.RingSource(), domain).Mailbox(ctx, "64"); len(box.Members) > 0 || err != nil {
				f.Errorf("the members are %v, %v", box.Members, err)
			}
		})
	}
}

func TestAGroupWithoutMarksDoesNotMeanTheNextHolder(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		hq, ctx := f.branches[0], f.Context()
		f.must(hq.putUser("41", "", password))
		group := state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"41"}, Strategy: state.RingAll, RingSeconds: 20}}
		f.must(hq.Directory.ChangeDialPlan(ctx, []state.Command{group.Put()}, dialplan.Sites{})) // as version 0.2.0 stored it
		f.holder("41", "")
		f.must(hq.removeUser("41"))
		f.must(hq.putUser("41", "Next", "next"))
		f.holder("41", "Next")
		if all, err := hq.admin().DialPlan().Extensions(ctx); len(all) != 1 || all[0].Group.Members[0].Problem != api.NewHolder {
			f.Errorf("the groups are %v, %v", all, err)
		}
	})
}

func TestARingHasTheHoldersAndNamesOfItsCluster(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		const impi = "21@" + domain
		var cluster atomic.Pointer[state.State]
		cluster.Store(state.New())
		ctx, cancel := context.WithCancel(f.Context())
		ended := make(chan struct{})
		go func() { f.branches[0].Directory.Provision(ctx, cluster.Load); close(ended) }()
		defer func() { cancel(); <-ended }()
		atCluster := func(name string, cmds ...state.Command) {
			f.Helper()
			st, _ := cluster.Load().Apply(cluster.Load().Index()+1, cmds)
			if cluster.Store(st); f.holder("21", name) != st.HolderOf("sip:"+impi) {
				f.Errorf("the ring has another holder of %q", name)
			}
		}
		add := func(name string) state.Command {
			return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
				IMPI: impi, Name: name, HA1: state.HA1{"MD5": digest.HA1(digest.MD5, impi, domain, password)}, Realm: domain, Identities: []state.Identity{{URI: "sip:" + impi}},
			}}}}
		}
		atCluster("Ann", add("Ann"))
		atCluster("Anne", state.Command{Rename: &state.Rename{IMPI: impi, Name: "Anne"}})
		atCluster("", state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: impi}}, add(""))
	})
}

// TestWhatABranchWritesInACutEndsWithItsHolder: the branch writes last, so its records are the later ones.
//
//test:long -run ^a_user_of_this_version$
func TestWhatABranchWritesInACutEndsWithItsHolder(t *testing.T) {
	for _, c := range []struct {
		name     string
		since    uint64
		ordinary int
	}{{"a user of this version", 7, 0}, {"a user of an earlier version", 0, 0}, {"at an ordinary node", 7, 1}} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, 3-c.ordinary, c.ordinary, 0, func(f *firm) {
				hq, far, ctx := f.branches[0], f.branches[2], f.Context()
				old := map[string]*desk{}
				for _, user := range []string{"402", "403", "406"} {
					f.must(hq.Directory.AddHolder(ctx, directory.User{AOR: "sip:" + user + "@" + domain, Since: c.since, Password: directory.PasswordOf(newSubscriber(user, "", password))}))
					old[user] = far.newPhone(user, phone.Answer, nil)
				}
				caller, colleague := hq.newPhone("101", phone.Answer, nil), far.newDesk("404", password)
				hq.setPassword("404", password)
				f.must(colleague.Register(ctx))
				_, err := hq.voicemail().SetMailbox(ctx, "403", api.MailboxChange{PIN: "4711"})
				f.must(err)
				time.Sleep(12 * time.Second) // until every PN writes audio files

				f.cutOff(far)
				time.Sleep(5 * time.Second)
				for user := range old {
					f.must(hq.removeUser(user))
				}
				f.must(hq.putUser("403", "Next", "next"))
				_, err = hq.admin().DialPlan().SetUserServices(ctx, api.ServicesChange{User: "403", Withhold: new(true)})
				f.must(err)
				f.must(hq.store(state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "403@" + domain, MaxCalls: 1}}}))
				_, err = hq.voicemail().SetMailbox(ctx, "403", api.MailboxChange{RingSeconds: 7})
				f.must(err)

				f.must(old["403"].Unregister(ctx))
				colleague.status("403", 15*time.Second) // leaves a message
				f.must(old["403"].Register(ctx))
				if got := old["403"].status("*72404", time.Second); got != 200 {
					f.Fatalf("the forwarding gets %d", got)
				}
				f.must(far.store(state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "403@" + domain, MaxCalls: 9}}},
					state.Extension{Number: "403", Hours: &state.OpeningHours{Closed: "404", Night: true}}.Put()))
				_, err = far.voicemail().SetMailbox(ctx, "403", api.MailboxChange{PIN: "0815"})
				f.must(err)
				if c.ordinary == 0 { // which refuses
					far.setPassword("406", "changed")
					far.setPassword("403", "changed")
				}
				f.must(old["402"].Register(ctx))

				f.net.Restore()
				time.Sleep(20 * time.Second)
				f.must(hq.putUser("402", "", "next"))
				f.holder("403", "Next")
				f.agree(state.MMTel{IMPI: "403@" + domain, Withhold: true}, state.Extension{Number: "403"})
				if st, _ := far.Directory.DialPlan(); st.Caller("403@"+domain).MaxCalls != 1 {
					f.Errorf("the next holder is the caller %+v", st.Caller("403@"+domain))
				}
				for _, d := range []*desk{far.newDesk("406", "changed"), far.newDesk("403", "changed"), old["403"]} {
					if got := d.registration(); got != 403 && got != 480 { // 480 until the ring has settled
						f.Errorf("the former holder of %s registers with %d", d.user, got)
					}
				}
				if got := caller.status("402", time.Second); got != 480 {
					f.Errorf("a call of the next holder, who has no phone, gets %d", got)
				}
				f.must(far.newDesk("403", "next").Register(ctx))
				if box, err := far.voicemail().Mailbox(ctx, "403"); box.HasPIN || len(box.Messages) > 0 || box.RingSeconds != 7 {
					f.Errorf("the next holder has the mailbox %+v, %v", box, err)
				}

				time.Sleep(time.Minute)
				if got, want := hq.mailboxes(), []string{"403 aside=false messages=0", "403 aside=true messages=1"}; !slices.Equal(got, want) {
					f.Errorf("the mailboxes are %q, want %q", got, want)
				}
				if all, whole := hq.Directory.Users(ctx, directory.UserQuery{}); len(all) != 4 {
					f.Errorf("the subscribers are %v; the list is whole: %t", all, whole)
				}
				var left []string
				for _, key := range hq.Directory.SharedKeys("dial/") {
					for _, r := range hq.Directory.Shared(key) {
						left = append(left, r.Name)
					}
				}
				if len(left) != 2 {
					f.Errorf("the dial plan has %s; want the next holder's two records", strings.Join(left, ", "))
				}
			})
		})
	}
}

func TestOfTwoHoldersThatAreAddedInACutTheFirstStaysWhole(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		hq, far := f.branches[0], f.branches[1]
		time.Sleep(time.Second)
		f.cutOff(far)
		time.Sleep(5 * time.Second)
		for i, b := range f.branches {
			time.Sleep(time.Second)
			f.must(b.putUser("21", b.String(), b.String()))
			f.must(b.store(state.MMTel{IMPI: "21@" + domain, RingSeconds: 5 + i}.Put()))
			f.must(b.newDesk("21", b.String()).Register(f.Context()))
		}
		f.net.Restore()
		time.Sleep(time.Minute)
		f.holder("21", hq.String())
		f.agree(state.MMTel{IMPI: "21@" + domain, RingSeconds: 5}, state.Extension{Number: "21"})
		if u, err := far.Directory.User(f.Context(), "21"); len(u.Phones) != 1 || string(u.PN()) != hq.peer() {
			f.Errorf("the phones are %+v, %v", u.Phones, err)
		}
		if first, second := far.newDesk("21", hq.String()).registration(), far.newDesk("21", far.String()).registration(); first != 200 || second != 403 {
			f.Errorf("the passwords get %d and %d", first, second)
		}
		f.must(hq.removeUser("21"))
		if u, err := far.Directory.LookupUser(f.Context(), "21"); u.Subscriber || err != nil {
			f.Errorf("the second holder follows the first: %+v, %v", u, err)
		}
	})
}

// turnover adds, changes and removes the holders of a few numbers. Each holder's name is also its pickup
// group, and begins each of its passwords.
type turnover struct {
	*firm
	names   map[string][]string // by number
	removed []string
}

// act makes a random change at a PN, which may refuse it.
func (o *turnover) act(b *branch, random *rand.Rand) {
	number, remove := fmt.Sprint(90+random.IntN(2)), random.IntN(2) == 0
	u, err := b.Directory.User(o.Context(), number)
	name := u.Name
	switch {
	case err != nil:
		return
	case u.Password == nil:
		name = fmt.Sprint(number, "-", len(o.names[number]))
		o.names[number] = append(o.names[number], name)
		err = b.Directory.PutSubscriber(o.Context(), u, directory.PasswordOf(newSubscriber(number, "", name)), name)
	case remove:
		if err = b.removeUser(number); err == nil {
			o.removed = append(o.removed, name)
		}
	default:
		err = errors.Join(b.Directory.PutSubscriber(o.Context(), u, directory.PasswordOf(newSubscriber(number, "", name+" changed")), name),
			b.store(state.MMTel{IMPI: number + "@" + domain, PickupGroup: name}.Put()))
	}
	o.Logf("%v: %s, was a subscriber: %t, remove: %t, %v", b, name, u.Password != nil, remove, err)
}

// check wants each number to have one holder at most, who was not removed and has nothing of another one.
func (o *turnover) check() error {
	for number, names := range o.names {
		u, err := o.branches[0].Directory.User(o.Context(), number)
		if err != nil || slices.Contains(o.removed, u.Name) {
			return fmt.Errorf("%s is held by %q, %v; removed are %q", number, u.Name, err, o.removed)
		}
		for _, b := range o.branches {
			st, _ := b.Directory.DialPlan()
			if services, _ := st.MMTelOf(u.AOR); st.NameOf(u.AOR) != u.Name || services.PickupGroup != "" && services.PickupGroup != u.Name {
				return fmt.Errorf("for %q, %v has %q with %+v", u.Name, b, st.NameOf(u.AOR), services)
			}
		}
		for _, name := range names {
			b := o.branches[0]
			if registers := b.newDesk(number, name).registration() == 200 || b.newDesk(number, name+" changed").registration() == 200; registers != (name == u.Name) {
				return fmt.Errorf("the holder is %q, and %s registers: %t", u.Name, name, registers)
			}
		}
	}
	return nil
}

// Each holder leaves deletions and edits under the number's key, which has a limit.
//
//test:long
func TestANumberHasFourHundredHolders(t *testing.T) {
	simulate(t, 2, 1, 0, func(f *firm) {
		hq := f.branches[0]
		time.Sleep(time.Minute) // until every PN writes edits
		for i := range 400 {
			f.must(hq.putUser("21", "Guest", password))
			f.must(hq.putUser("21", fmt.Sprint("Guest ", i), "new"))
			_, err := hq.voicemail().SetMailbox(f.Context(), "21", api.MailboxChange{RingSeconds: 10, Email: []string{"guest@example.org"}})
			f.must(err)
			f.must(hq.removeUser("21"))
		}
		f.must(hq.putUser("21", "Ann", password))
		f.holder("21", "Ann")
	})
}

func TestANumberIsFreeOnceItsUserAndThenItsAttendantAreRemoved(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		hq := f.branches[0]
		hasAttendant := func(want bool) {
			f.Helper()
			f.within(time.Second, func() error {
				if st, _ := hq.Directory.DialPlan(); st.UserServices("sip:21@"+domain).Attendant != want {
					return fmt.Errorf("the directory does not have attendant=%t", want)
				}
				return nil
			})
		}
		f.must(hq.putUser("20", "", password))
		f.must(hq.putUser("21", "", password))
		_, err := hq.voicemail().SetAttendant(f.Context(), "21", api.AttendantChange{Menu: []byte("menus: {main: {keys: {1: transfer 20}}}")})
		f.must(err)
		hasAttendant(true)
		f.must(hq.removeUser("21"))
		time.Sleep(100 * time.Millisecond)
		hasAttendant(true)
		f.must(hq.voicemail().RemoveAttendant(f.Context(), "21"))
		hasAttendant(false)
	})
}
