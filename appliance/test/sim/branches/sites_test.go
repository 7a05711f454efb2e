//go:build !race || soak

package branches

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

// addAt adds a user who belongs to a site.
func (b *branch) addAt(user, site string) error {
	if err := b.putUser(user, "", password); err != nil {
		return err
	}
	return failure(b.admin().MergeDetails(b.Context(), []api.SubscriberUpdate{{
		IMPI: user + "@" + domain, Intent: api.SetUser, Details: api.UserDetails{Site: site},
	}}, false))
}

// provider gives a branch a trunk for all numbers, whose far end stays reachable in a cut and answers while answers is true.
func (b *branch) provider(name, number string) (answers *atomic.Bool) {
	b.Helper()
	address := netip.AddrFrom4([4]byte{192, 0, 2, byte(b.number)})
	answers = new(atomic.Bool)
	answers.Store(true)
	far, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: b.net.AddHost(address).Start("provider")}, AOR: "sip:provider@provider.test", Domain: "provider.test",
		Proxy: netip.AddrPortFrom(b.address(), 5060), LocalIP: address, Port: 5060, Ring: time.Millisecond, Ordinary: true, MaxCalls: 32,
		Decide: func(context.Context, string) phone.Mode {
			return map[bool]phone.Mode{true: phone.Answer, false: phone.NoAnswer}[answers.Load()]
		},
	})
	b.must(err)
	b.Cleanup(far.Close)
	b.must(failure(b.admin().Set(b.Context(), state.CountrySetting, "DE", nil, 0)))
	s := api.DefaultTrunk()
	s.Name, s.Server, s.ProbeSeconds, s.Number, s.Relay = name, address.String(), 0, number, "never"
	b.must(failure(b.admin().DialPlan().PutTrunk(b.Context(), api.TrunkChange{Settings: s})))
	b.must(failure(b.admin().DialPlan().PutRoutes(b.Context(), api.RouteChange{Routes: []api.Route{{Match: "any", Trunk: name}}})))
	time.Sleep(2 * time.Second)
	return answers
}

// leaves has a phone of a branch dial a number, and wants the call to be answered over "TRUNK FROM TO".
func (b *branch) leaves(from *desk, number, want string) {
	b.Helper()
	began := time.Now()
	b.must(failure(from.call("sip:" + number + "@" + domain)))
	time.Sleep(time.Second)
	page, err := b.Calls.Page(b.Context(), api.CallRecordQuery{Since: began, Limit: 10})
	b.must(err)
	got := ""
	for _, r := range page.Records {
		if r.TrunkOut != "" {
			got = r.TrunkOut + " " + r.TrunkOutFrom + " " + r.TrunkOutTo
		}
	}
	if got != want {
		b.Errorf("the call of %s to %s leaves as %q, want %q", from.user, number, got, want)
	}
}

const berlin, munich = "+49305550100", "+49895550100"

func TestASiteHasItsAreaCodeItsEmergencyCallerIDAndItsPNsTrunks(t *testing.T) {
	simulate(t, 3, 0, 1, func(f *firm) {
		hq, south, annex := f.branches[0], f.branches[1], f.branches[2]
		hq.provider("hq", berlin)
		south.provider("own", munich)
		f.must(failure(hq.admin().Set(f.Context(), state.AreaCodeSetting, "030", nil, 0)))
		f.must(hq.Directory.SetPN(f.Context(), south.peer(), api.PNSettings{Name: new("Munich"), AreaCode: new("089"), EmergencyCallerID: new("089 5550199")}))
		f.must(hq.Directory.SetPN(f.Context(), annex.peer(), api.PNSettings{Site: new("munich")}))
		if err := hq.Directory.SetPN(f.Context(), hq.peer(), api.PNSettings{Name: new("munich")}); err == nil {
			f.Error("two PNs have one name")
		}
		f.must(hq.Directory.SetPN(f.Context(), south.peer(), api.PNSettings{Name: new("munich-1")}))
		time.Sleep(time.Second)
		hq.leaves(hq.desks[0], "23456789", "hq "+berlin+" +493023456789")
		annex.leaves(annex.desks[0], "23456789", "own "+munich+" +498923456789")
		annex.leaves(annex.desks[0], "112", "own +49895550199 112")
		visitor := south.newDesk(hq.desks[0].user, password)
		f.must(visitor.Register(f.Context()))
		south.leaves(visitor, "112", "own +49895550199 112")
		settings, err := south.admin().Settings(f.Context())
		if i := slices.IndexFunc(settings, func(s api.Setting) bool { return s.Name == state.AreaCodeSetting }); err != nil || settings[i].Value != "30" {
			f.Errorf("the ring's area code is shown as %+v, %v", settings[i], err)
		}
	})
}

func TestASitesNewPhonesCall112InACut(t *testing.T) {
	simulate(t, 5, 0, 0, func(f *firm) {
		hq, south := f.branches[0], f.branches[4]
		south.provider("own", munich)
		var desks []*desk
		for i := range 8 {
			here, there := fmt.Sprint(400+i), fmt.Sprint(450+i)
			f.must(errors.Join(south.putUser(here, "", password), hq.addAt(there, south.peer())))
			desks = append(desks, south.newDesk(here, password), south.newDesk(there, password))
		}
		time.Sleep(time.Second)
		f.cutOff(south)
		time.Sleep(20 * time.Second)
		f.must(concurrently(desks, func(d *desk) error { return errors.Join(failure(d.call("sip:112@"+domain)), d.Register(f.Context())) }))
	})
}

func TestACutOffPNGivesAwayNoNumberThatIsTaken(t *testing.T) {
	simulate(t, 5, 1, 0, func(f *firm) {
		hq, south, ship := f.branches[0], f.branches[4], f.branches[5]
		for i := range 12 {
			f.must(hq.putUser(fmt.Sprint(200+i), "", password))
		}
		time.Sleep(time.Second)
		f.cutOff(south, ship)
		time.Sleep(20 * time.Second)
		for i := range 12 {
			user, at := fmt.Sprint(200+i), []*branch{south, ship}[i%2]
			_, err := at.admin().Subscriber(f.Context(), user)
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.NotFound {
				f.Error(err)
			}
			if at.admin().AddSubscriber(f.Context(), newSubscriber(user, "", "other"), false) == nil {
				f.Errorf("%s is added once more", user)
			}
		}
		f.must(south.putUser("299", "", password))
	})
}

func TestCallsTakeTheProviderWhileABranchIsCutOff(t *testing.T) {
	simulate(t, 3, 0, 1, func(f *firm) {
		hq, south, north := f.branches[0], f.branches[1], f.branches[2]
		hq.provider("hq", berlin)
		answers := south.provider("own", munich)
		hq.addNumber("+49305550103", hq.desks[0])
		hq.addNumber("+49305550104", south.desks[0])
		hq.addNumber("+49305550105", north.desks[0])
		f.must(failure(hq.voicemail().SetMailbox(f.Context(), hq.desks[0].user, api.MailboxChange{})))
		f.must(failure(hq.admin().DialPlan().SetUserServices(f.Context(), api.ServicesChange{User: hq.desks[0].user, RingSeconds: new(10)})))
		time.Sleep(time.Second)
		south.leaves(south.desks[0], "0305550103", "")

		f.cutOff(hq)
		time.Sleep(20 * time.Second)
		south.leaves(south.desks[0], "0305550103", "own +49305550104 +49305550103")
		south.leaves(south.desks[0], "0305550105", "") // its phone is on this side
		answers.Store(false)
		south.leaves(south.desks[0], "0305550103", "") // the mailbox answers

		f.must(failure(hq.admin().DialPlan().SetUserServices(f.Context(), api.ServicesChange{User: south.desks[0].user, Forward: new("01712345678")})))
		hq.leaves(hq.desks[0], south.desks[0].user, "hq +49305550103 +491712345678")
	})
}

func TestTheFirstCallersPNMixesARoomAlsoOnACutOffShip(t *testing.T) {
	simulate(t, 2, 1, 2, func(f *firm) {
		hq, ship := f.branches[0], f.branches[2]
		f.must(hq.store(state.Extension{Number: "70", Room: &state.Room{}}.Put()))
		f.must(failure(hq.voicemail().SetMailbox(f.Context(), ship.desks[0].user, api.MailboxChange{})))
		time.Sleep(time.Second)
		meet := func(desks ...*desk) error {
			return concurrently(desks, func(d *desk) error {
				if r, err := d.Call(f.Context(), "sip:70@"+domain, phone.CallOptions{Hold: 5 * time.Second}); err != nil || r.ToneHz != 440 {
					return fmt.Errorf("%s does not hear the other's tone: %+v, %v", d.user, r, err)
				}
				return nil
			})
		}
		f.must(meet(hq.desks[0], ship.desks[0])) // both are the first
		time.Sleep(15 * time.Second)
		first := f.connect(ship.desks[0], &desk{user: "70"})
		f.cutOff(ship)
		time.Sleep(20 * time.Second)
		f.must(meet(ship.desks[1]))
		first.hangUp()
		if got := ship.mailboxes(); len(got) != 1 {
			f.Errorf("the ship lists the mailboxes %q", got)
		}
	})
}

func TestAHealKeepsBothSidesChangesAndListsAConflict(t *testing.T) {
	simulate(t, 2, 0, 2, func(f *firm) {
		hq, far, user := f.branches[0], f.branches[1], f.branches[1].desks[0].user
		plan := func(b *branch) api.DialPlanSource { return b.admin().DialPlan() }
		f.must(failure(plan(hq).SetRingGroup(f.Context(), api.RingGroupChange{Number: "60", Members: []string{"1101"}})))
		f.must(failure(hq.voicemail().SetMailbox(f.Context(), user, api.MailboxChange{})))
		time.Sleep(time.Second)
		f.cutOff(far)
		time.Sleep(20 * time.Second)
		f.must(failure(plan(hq).SetCaller(f.Context(), api.CallerChange{User: user, Class: "internal"})))
		f.must(failure(plan(hq).SetUserServices(f.Context(), api.ServicesChange{User: user, ForwardBusy: new("1101"), AlsoRing: new("1102")})))
		f.must(failure(plan(hq).SetRingGroup(f.Context(), api.RingGroupChange{Number: "60", Members: []string{"1101", "1102"}})))
		f.must(failure(hq.voicemail().SetMailbox(f.Context(), user, api.MailboxChange{RingSeconds: 33})))
		f.must(failure(hq.voicemail().SetVoicemailSettings(f.Context(), api.VoicemailSettingsChange{Language: new("it")})))
		time.Sleep(time.Second)
		f.must(failure(plan(far).SetCaller(f.Context(), api.CallerChange{User: user, CallerID: munich})))
		f.must(failure(plan(far).SetUserServices(f.Context(), api.ServicesChange{User: user, Withhold: new(true), AlsoRing: new("1202")})))
		f.must(failure(plan(far).SetRingGroup(f.Context(), api.RingGroupChange{Number: "60", RingSeconds: new(30)})))
		f.must(failure(far.voicemail().SetMailbox(f.Context(), user, api.MailboxChange{MaxMessages: 44})))
		f.must(failure(far.voicemail().SetVoicemailSettings(f.Context(), api.VoicemailSettingsChange{Operator: new("1202")})))
		f.net.Restore()

		f.agree(state.MMTel{IMPI: user + "@" + domain, ForwardBusy: "1101", Withhold: true, AlsoRing: "1202"},
			state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"1101", "1102"}, Strategy: state.RingAll, RingSeconds: 30}})
		time.Sleep(time.Minute)
		if c := planOf(far).Caller(user + "@" + domain); c.Class != "internal" || c.Number != munich {
			f.Errorf("the caller is %+v", c)
		}
		if box, err := hq.voicemail().Mailbox(f.Context(), user); box.RingSeconds != 33 || box.MaxMessages != 44 {
			f.Errorf("the mailbox is %+v, %v", box, err)
		}
		if s, err := hq.voicemail().VoicemailSettings(f.Context()); s.Language != "it" || s.Operator != "1202" {
			f.Errorf("the voicemail settings are %+v, %v", s, err)
		}

		sources := []*pnadmin.Source{hq.admin(), far.admin()}
		ctx, stop := context.WithCancel(f.Context())
		defer stop()
		go sources[0].Run(ctx)
		conflicts := func() []api.Alarm {
			time.Sleep(2 * time.Second)
			st, _ := sources[0].Status(ctx)
			return slices.DeleteFunc(st.Alarms, func(a api.Alarm) bool { return !strings.HasPrefix(a.Code, "edit_conflict:") })
		}
		listed := conflicts()
		if len(listed) != 1 || listed[0].Text != `also ring of the services of 1201 was changed on both sides of a cut: "1202" is in force, and not "1102"` {
			f.Fatalf("the conflicts are %+v", listed)
		}
		f.must(sources[0].Acknowledge(ctx, listed[0].Key, true))
		if left := conflicts(); len(left) > 0 {
			f.Errorf("the acknowledgement leaves %+v", left)
		}
	})
}

func TestAPNThatWasCutOffLearnsOfACallbackAndOfAByeAtTheHeal(t *testing.T) {
	simulate(t, 2, 0, 1, func(f *firm) {
		hq, south := f.branches[0], f.branches[1]
		south.provider("own", munich)
		f.must(hq.store(state.Extension{Number: "70", Room: &state.Room{}}.Put()))
		time.Sleep(time.Second)
		first, second := f.connect(hq.desks[0], &desk{user: "70"}), f.connect(south.desks[0], &desk{user: "70"})
		first.hangUp()
		f.cutOff(south)
		second.hangUp()
		f.must(failure(south.desks[0].call("sip:112@" + domain)))
		f.net.Restore()
		f.within(40*time.Second, func() error { // the media server itself waits for a minute, and on hold for ten
			callbacks, mixer := hq.Trunks.Report(trunkstatus.Query{}).Callbacks, ""
			reply, err := peers.AskOne[bool](f.Context(), hq.Peers, chord.Peer(hq.peer()), "room", "70")
			if reply {
				mixer = hq.String()
			}
			if len(callbacks) != 1 || mixer != "" || err != nil {
				return fmt.Errorf("the callbacks are %v, and the room is mixed by %q, %v", callbacks, mixer, err)
			}
			return nil
		})
	})
}

func TestACutOffSuperNodeAddsAndChangesUsers(t *testing.T) {
	simulate(t, 5, 0, 1, func(f *firm) {
		far := f.branches[4]
		f.cutOff(far)
		time.Sleep(20 * time.Second)
		f.must(far.merge(api.SetUser, newSubscriber(far.desks[0].user, "Anna", password)))
		locked := newSubscriber("700", "Ben", password)
		locked.HA1, locked.ShortHA1 = api.LockedCredentials(), api.Credentials{}
		f.must(far.merge(api.AddUser, locked)) // as 'user add' does before it makes a password
		f.must(far.merge(api.AddUser, newSubscriber("700", "Ben", password)))
		time.Sleep(time.Second)
		f.must(f.branches[0].merge(api.AddUser, newSubscriber("700", "Carl", password)))
		f.net.Restore()
		f.holder(far.desks[0].user, "Anna")
		f.holder("700", "Ben")

		conflicts := func() (all []directory.Conflict) {
			time.Sleep(2 * time.Minute)
			for _, b := range f.branches {
				all = append(all, b.Directory.Conflicts()...)
			}
			return all
		}
		listed := conflicts()
		if len(listed) != 1 || listed[0].InForce != "the one added first (Ben)" || listed[0].Other != "the one added later (Carl)" {
			f.Fatalf("the conflicts are %+v", listed)
		}
		f.must(far.Directory.Settle(f.Context(), listed[0].ID))
		if left := conflicts(); len(left) > 0 {
			f.Errorf("settling leaves %+v", left)
		}
	})
}

func TestNoNameJoinsOrEmptiesASiteUnnoticed(t *testing.T) {
	simulate(t, 2, 0, 1, func(f *firm) {
		hq, far := f.branches[0], f.branches[1]
		set := func(b *branch, s api.PNSettings) error {
			defer time.Sleep(time.Second)
			return b.Directory.SetPN(f.Context(), b.peer(), s)
		}
		f.must(set(far, api.PNSettings{Site: new("north")}))
		f.must(hq.addAt("710", "north"))
		if err := set(hq, api.PNSettings{Name: new("north")}); err == nil {
			f.Error("a name has brought a PN to the site of another")
		}
		f.must(set(far, api.PNSettings{Site: new("nord")}))
		if site := hq.Directory.SiteOf("sip:710@" + domain); site != "nord" {
			f.Errorf("the user of a renamed site is at %q", site)
		}

		f.cutOff(far)
		time.Sleep(20 * time.Second)
		for i, b := range f.branches {
			f.must(set(b, api.PNSettings{Name: new("twin")}))
			f.must(failure(b.voicemail().SetMailbox(f.Context(), hq.desks[0].user, api.MailboxChange{Members: []string{[]string{"710", far.desks[0].user}[i]}})))
		}
		f.net.Restore()
		time.Sleep(time.Minute)
		source, _ := hq.admin(), far.admin()
		ctx, stop := context.WithCancel(f.Context())
		defer stop()
		go source.Run(ctx)
		time.Sleep(2 * time.Second)
		st, _ := source.Status(ctx)
		for _, want := range []string{"are both named twin", "the member list of the mailbox"} {
			if !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return strings.Contains(a.Text, want) }) {
				f.Errorf("no alarm says %q: %+v", want, st.Alarms)
			}
		}
	})
}

func TestRoutesAndGreetingsConflictAlsoBeforeACutIsNoticed(t *testing.T) {
	simulate(t, 2, 0, 1, func(f *firm) {
		hq, user := f.branches[0], f.branches[0].desks[0].user
		hq.provider("hq", munich)
		f.must(hq.store(state.PutRoutes(state.Route{Match: "+43*", Trunk: "hq"})))
		f.must(failure(hq.voicemail().SetMailbox(f.Context(), user, api.MailboxChange{})))
		time.Sleep(70 * time.Second)
		f.cutOff(hq)
		f.must(concurrently(f.branches, func(b *branch) error {
			if err := b.store(state.PutRoutes(state.Route{Match: "+43*", Trunk: "hq", Prepend: fmt.Sprint(b.number)})); err != nil {
				return err
			}
			greeting := wav.Encode(ivrtest.Tone(float64(500*b.number), time.Second))
			return failure(b.voicemail().SetMailbox(f.Context(), user, api.MailboxChange{Greeting: greeting}))
		}))
		f.net.Restore()
		time.Sleep(time.Minute)
		var listed []string
		for _, b := range f.branches {
			for _, c := range b.Directory.Conflicts() {
				listed = append(listed, c.What)
			}
		}
		if slices.Sort(listed); !slices.Equal(listed, []string{"prepend of the route +43* to trunk hq", "the greeting of the mailbox " + user}) {
			f.Errorf("the conflicts are %q", listed)
		}
	})
}

func TestAnImportToAnUnknownSiteStoresNobody(t *testing.T) {
	simulate(t, 1, 0, 0, func(f *firm) {
		hq := f.branches[0]
		rows := []api.SubscriberUpdate{{NewSubscriber: newSubscriber("700", "", password), Details: api.UserDetails{Site: "munik"}}}
		_, err := hq.admin().MergeSubscribers(f.Context(), rows, false, func(api.MergeProgress) {})
		if users, _ := hq.Directory.Users(f.Context(), directory.UserQuery{}); err == nil || !strings.Contains(err.Error(), `no PN is at a site "munik"`) || len(users) > 0 {
			f.Errorf("the import gives %v, and the users %v", err, users)
		}
	})
}
