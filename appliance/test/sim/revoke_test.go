//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/test/sim/chain"
	"bellwether/appliance/test/sim/deskphone"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

// The table of revocations is a product: each way to write a user's credential, each thing that the
// credential has opened, each circumstance, on a cluster and on a ring. Each thing has a user of its
// own, so one office plays all things at once.

const (
	// revokeLimit is the virtual time within which a revocation ends everything.
	revokeLimit = time.Second
	// notifyRetry is the longest time until a notifier repeats a NOTIFY that has found no worker.
	notifyRetry = 2 * time.Second

	// The phones from the insideHosts-th on have addresses in insideNetwork.
	insideHosts, insideNetwork = 92, "198.51.100.192/26"

	nextPassword = "replaced"
	// Colleagues, whose credentials stay.
	caller1, caller2, callee1, callee2, prober = "31", "32", "33", "34", "35"
	// awaitsCallback has made an emergency call before the change, and is called back after it.
	awaitsCallback = "29"
)

// credentialWrite is a way to write the credential of some users.
type credentialWrite struct {
	name        string
	keeps       bool // it revokes nothing
	renews      bool // the users get nextPassword
	clusterOnly bool
	confines    bool // it gives the users networks
	sim         bool // the users have a SIM beside the password, and only that is written
	write       func(s *chainStage, users []string) error
}

func withPassword(user, password string, algorithms ...string) api.NewSubscriber {
	n := api.NewSubscriber{IMPI: impiOf(user), Realm: domain, Identities: []api.Identity{{URI: "sip:" + impiOf(user)}}}
	var stored provisioning.Algorithms
	for _, name := range algorithms {
		_ = stored.Set(name) // the table has valid names
	}
	stored.SetPassword(&n, password)
	return n
}

func withSIM(user, digit, amf string) api.NewSubscriber {
	n := withPassword(user, chainPassword)
	n.AKA = &api.AKA{K: strings.Repeat(digit, 32), OPc: strings.Repeat("c", 32), AMF: amf}
	return n
}

func eachUser(write func(s *chainStage, user string) error) func(*chainStage, []string) error {
	return func(s *chainStage, users []string) (err error) {
		for _, user := range users {
			err = errors.Join(err, write(s, user))
		}
		return err
	}
}

// replaceWith sends the request of subscriber password, subscriber add --replace and the terminal UI.
func replaceWith(next func(user string) api.NewSubscriber) func(*chainStage, []string) error {
	return eachUser(func(s *chainStage, user string) error { return s.admin.AddSubscriber(s.t.Context(), next(user), true) })
}

func replacePassword(password string, algorithms ...string) func(*chainStage, []string) error {
	return replaceWith(func(user string) api.NewSubscriber { return withPassword(user, password, algorithms...) })
}

func importPassword(password string) func(*chainStage, []string) error {
	return func(s *chainStage, users []string) error {
		var rows []api.SubscriberUpdate
		for _, user := range users {
			n := withPassword(user, password)
			n.Name = "Imported" // so that the user is written anyway
			rows = append(rows, api.SubscriberUpdate{NewSubscriber: n})
		}
		_, err := s.admin.MergeSubscribers(s.t.Context(), rows, false, func(api.MergeProgress) {})
		return err
	}
}

// configWith returns the present configuration with a password, and a name, for some users.
func (s *chainStage) configWith(password string, users ...string) (api.Config, error) {
	config, err := s.admin.Config(s.t.Context(), false)
	for i, u := range config.Users {
		if n := withPassword(u.User, password); slices.Contains(users, u.User) {
			config.Users[i].Name = "Applied"
			config.Users[i].Password = &api.Secret{HA1: []string{n.HA1.MD5, n.HA1.SHA256, n.ShortHA1.MD5, n.ShortHA1.SHA256}}
		}
	}
	return config, err
}

func applyPassword(password string) func(*chainStage, []string) error {
	return func(s *chainStage, users []string) error {
		ctx := s.t.Context()
		config, err := s.configWith(password, users...)
		if err != nil {
			return err
		}
		plan, err := s.admin.PlanConfig(ctx, api.ConfigRequest{Config: config})
		if err != nil {
			return err
		}
		_, err = s.admin.ApplyConfig(ctx, api.ConfigRequest{Config: config, Basis: plan.Basis}, func(api.ConfigProgress) {})
		return err
	}
}

func removeSubscriber(s *chainStage, user string) error {
	return s.admin.RemoveSubscriber(s.t.Context(), impiOf(user))
}

func setNetworks(networks string) func(*chainStage, []string) error {
	return eachUser(func(s *chainStage, user string) error {
		_, err := s.admin.SetCaller(s.t.Context(), api.CallerChange{User: user, Networks: networks})
		return err
	})
}

var credentialWrites = []credentialWrite{
	{name: "subscriber password", renews: true, write: replacePassword(nextPassword)},
	{name: "subscriber import", renews: true, write: importPassword(nextPassword)},
	{name: "config apply", renews: true, write: applyPassword(nextPassword)},
	{name: "user set", renews: true, write: eachUser(func(s *chainStage, user string) error {
		_, err := provisioning.SetUser(s.t.Context(), s.admin, api.SubscriberUpdate{NewSubscriber: withPassword(user, nextPassword)})
		return err
	})},
	{name: "user remove", write: eachUser(removeSubscriber)},
	{name: "a new holder", renews: true, write: eachUser(func(s *chainStage, user string) error {
		return errors.Join(removeSubscriber(s, user), s.admin.AddSubscriber(s.t.Context(), withPassword(user, nextPassword), false))
	})},
	{name: "barring", clusterOnly: true, write: eachUser(func(s *chainStage, user string) error {
		profile := fmt.Appendf(nil, "<IMSSubscription><PrivateID>%s</PrivateID><ServiceProfile><PublicIdentity><BarringIndication>1</BarringIndication>"+
			"<Identity>sip:%[1]s</Identity></PublicIdentity></ServiceProfile></IMSSubscription>", impiOf(user))
		_, err := s.admin.ImportIFC(s.t.Context(), api.IFCImport{File: profile})
		return err
	})},
	{name: "new SIM keys", clusterOnly: true, sim: true, write: replaceWith(func(user string) api.NewSubscriber { return withSIM(user, "b", "8000") })},
	{name: "other networks", confines: true, write: setNetworks(insideNetwork)},

	{name: "the phones' networks", keeps: true, confines: true, write: setNetworks("198.51.100.0/24,private")},
	{name: "the same password", keeps: true, write: replacePassword(chainPassword)},
	{name: "the same password for one algorithm", keeps: true, write: replacePassword(chainPassword, "MD5")},
	{name: "the same import", keeps: true, write: importPassword(chainPassword)},
	{name: "the same file", keeps: true, write: applyPassword(chainPassword)},
	{name: "the same SIM", keeps: true, clusterOnly: true, sim: true, write: replaceWith(func(user string) api.NewSubscriber { return withSIM(user, "a", "9000") })},
}

// opened is something that a user's credential has opened.
type opened struct {
	name, user string
	spared     bool // by every revocation
	ringOnly   bool
	subscribes bool
	open       func(s *chainStage)
	lasts      func(s *chainStage) bool // at any of its parties
}

func (s *chainStage) dial(party, target string) {
	s.party(party).Do(chain.Action{Verb: "dial", Target: target})
	time.Sleep(300 * ms)
}

func (s *chainStage) connect(party, target, answerer string) {
	s.dial(party, target)
	if !s.rings(answerer) {
		s.t.Fatalf("%s dials %s, and %s does not ring:\n%s", party, target, answerer, strings.Join(s.ladder, "\n"))
	}
	s.party(answerer).Do(chain.Action{Verb: "answer"})
	time.Sleep(200 * ms)
}

func (s *chainStage) rings(party string) bool { return len(s.party(party).View(1).Ringing) > 0 }

func (s *chainStage) inCall(party string) bool {
	return s.rings(party) || s.party(party).View(1).State != chain.Idle
}

func anyInCall(parties ...string) func(*chainStage) bool {
	return func(s *chainStage) bool { return slices.ContainsFunc(parties, s.inCall) }
}

func allInCall(a, b string) func(*chainStage) bool {
	return func(s *chainStage) bool { return s.inCall(a) && s.inCall(b) }
}

func subscribed(user string) func(*chainStage) bool {
	return func(s *chainStage) bool { return s.agents[user].Subscriptions() > 0 }
}

// callbackNumber returns the number at which a user is called back, or "".
func (s *chainStage) callbackNumber(user string) string {
	status, err := s.admin.Status(s.t.Context())
	s.must(err)
	for _, cb := range status.Callbacks {
		if cb.Caller == "sip:"+impiOf(user) {
			return cb.Number
		}
	}
	return ""
}

func expectsCallback(s *chainStage) bool { return s.callbackNumber(awaitsCallback) != "" }

// checkCallback wants the dispatcher to reach the phone that has made an emergency call, and that phone to hang up.
func (s *chainStage) checkCallback() {
	const dispatcher = "x3"
	s.party(dispatcher).HangUp(true)
	time.Sleep(200 * ms)
	s.connect(dispatcher, strings.TrimPrefix(s.callbackNumber(awaitsCallback), chain.Public("")), awaitsCallback)
	time.Sleep(2 * time.Second)
	if !allInCall(dispatcher, awaitsCallback)(s) {
		s.t.Error("the callback does not last")
	}
	s.party(awaitsCallback).HangUp(false)
	time.Sleep(200 * ms)
	if anyInCall(dispatcher, awaitsCallback)(s) {
		s.t.Error("the callback outlasts its BYE")
	}
}

var openedThings = []opened{
	{name: "a registration", user: "21", open: func(*chainStage) {}, lasts: func(s *chainStage) bool {
		u, _ := s.admin.User(s.t.Context(), "21") // an unknown user has no contacts
		return len(u.Contacts) > 0
	}},
	{name: "an outside call", user: "22", open: func(s *chainStage) { s.connect("22", "x2", "x2") }, lasts: anyInCall("22", "x2")},
	{name: "an answered call", user: "23", open: func(s *chainStage) { s.connect(caller1, "23", "23") }, lasts: anyInCall("23", caller1)},
	{name: "a call that rings the phone", user: "24", open: func(s *chainStage) { s.dial(caller2, "24") }, lasts: anyInCall("24", caller2)},
	{name: "a call that rings a colleague", user: "26", open: func(s *chainStage) { s.dial("26", callee1) }, lasts: anyInCall("26", callee1)},
	{name: "a call without a registration", user: "27", ringOnly: true, open: func(s *chainStage) { s.connect("27", callee2, callee2) }, lasts: anyInCall("27", callee2)},
	{name: "a busy lamp", user: "40", subscribes: true, open: func(s *chainStage) { s.agents["40"].Watch(caller1) }, lasts: subscribed("40")},
	{name: "a message lamp", user: "41", subscribes: true, open: func(s *chainStage) { s.agents["41"].WatchSelf("message-summary") }, lasts: subscribed("41")},
	{name: "a subscription to reg", user: "42", subscribes: true, open: func(s *chainStage) { s.agents["42"].WatchSelf("reg") }, lasts: subscribed("42")},
	{name: "an emergency callback", user: "25", spared: true, lasts: allInCall("25", "x3"), open: func(s *chainStage) {
		s.connect("25", deskphone.EmergencyNumber, "x1")
		s.party("25").HangUp(false)
		time.Sleep(200 * ms)
		s.connect("x3", "25", "25")
	}},
	{name: "a callback that is to come", user: awaitsCallback, spared: true, lasts: expectsCallback, open: func(s *chainStage) {
		s.connect(awaitsCallback, deskphone.EmergencyNumber, "x1")
		s.party(awaitsCallback).HangUp(false)
		s.await("the status has the callback", func() error { return wantTrue(expectsCallback(s)) })
	}},
	{name: "an emergency call", user: "28", spared: true, lasts: allInCall("28", "x1"), open: func(s *chainStage) { s.connect("28", deskphone.EmergencyNumber, "x1") }},
}

// circumstance is what surrounds a change. It returns when the system serves again.
type circumstance struct {
	name    string
	systems string
	around  func(s *chainStage, change func())
	// hasty says that the change is timed, and tried at once.
	hasty bool
	// restore, if not nil, restores a backup from before the change in the end, and reports whether
	// the operator has asked for the old password of 21 by that.
	restore func(s *chainStage) (returns bool)
	// losesRinging says that the fault itself leaves a ringing call to the phones' timers.
	losesRinging bool
	// losesNotify says that a phone may learn the end of its subscription only from a repeated NOTIFY.
	losesNotify bool
}

func plainly(_ *chainStage, change func()) { change() }

var circumstances = []circumstance{
	{name: "at once", systems: "cluster ring", hasty: true, around: plainly},
	{name: "before a restore", systems: "cluster ring", around: plainly, restore: (*chainStage).restoreAll},
	{name: "before the user is restored", systems: "cluster ring", around: plainly, restore: (*chainStage).restore21},
	{name: "in a failover", systems: "cluster", around: func(s *chainStage, change func()) {
		n := s.serving("s-cscf", "22")
		n.holdSupervisor(time.Minute)
		n.kill(worker)
		change()
		time.Sleep(2 * time.Second)
	}},
	{name: "while all workers restart", systems: "cluster", losesNotify: true, around: func(s *chainStage, change func()) {
		for _, n := range s.all {
			n.holdSupervisor(time.Second)
			n.kill(worker)
		}
		change()
		s.await("the cluster has recovered", s.healthy)
	}},
	{name: "while the PN restarts", systems: "ring", losesRinging: true, around: func(s *chainStage, change func()) {
		s.ring[1].kill()
		time.Sleep(5 * time.Second)
		change()
		s.ring[1].start()
		time.Sleep(5 * time.Second)
	}},
	{name: "while the PN is cut off", systems: "ring", losesRinging: true, around: func(s *chainStage, change func()) {
		for _, other := range []*ringNode{s.ring[0], s.ring[2]} {
			s.net.Cut(s.ring[1].host, other.host)
			s.net.Cut(other.host, s.ring[1].host)
		}
		time.Sleep(5 * time.Second)
		change()
		s.net.Restore()
		time.Sleep(10 * time.Second)
	}},
}

// TestRevokingEndsAccess plays the table. With -v it prints how long each revocation takes.
//
//test:soak -run ^(cluster|ring),_subscriber_password,_at_once$
func TestRevokingEndsAccess(t *testing.T) {
	for _, system := range []string{"cluster", "ring"} {
		for _, w := range credentialWrites {
			for _, c := range circumstances {
				if !strings.Contains(c.systems, system) || w.clusterOnly && system == "ring" {
					continue
				}
				t.Run(fmt.Sprintf("%s, %s, %s", system, w.name, c.name), func(t *testing.T) {
					t.Parallel()
					inBubble(t, func(t *testing.T, story *story) { playRevocation(t, story, system, w, c) })
				})
			}
		}
	}
}

func playRevocation(t *testing.T, story *story, system string, w credentialWrite, c circumstance) {
	things := slices.DeleteFunc(slices.Clone(openedThings), func(o opened) bool {
		return o.ringOnly && system != "ring" || c.losesRinging && strings.Contains(o.name, "rings")
	})
	s, users := newRevocationStage(t, story, system, things)
	defer func() {
		if t.Failed() {
			s.mu.Lock()
			defer s.mu.Unlock()
			t.Log("\n" + strings.Join(s.ladder, "\n"))
		}
	}()
	if w.confines && c.restore == nil {
		s.keepRegisteredInside(things)
	}
	if w.sim {
		s.must(replaceWith(func(user string) api.NewSubscriber { return withSIM(user, "a", "8000") })(s, users))
		s.agents["21"].RegisterAnew() // so that the registration has both secrets
		s.must(s.awaitRegistration("21"))
	}
	if c.restore != nil {
		s.must(s.backUp())
	}
	for _, o := range things {
		o.open(s)
	}
	time.Sleep(200 * ms)
	for _, o := range things {
		if !o.lasts(s) {
			t.Fatalf("%s is not open before the change", o.name)
		}
	}

	began := time.Now()
	c.around(s, func() {
		s.note("%s", w.name)
		s.must(w.write(s, users))
	})
	stays := func(o opened) bool { return o.spared || w.keeps }
	if !c.hasty {
		began = time.Now()
	} else if !w.keeps {
		s.measureRevocation(began, slices.DeleteFunc(slices.Clone(things), stays), w.sim)
	}
	time.Sleep(revokeLimit - time.Since(began))
	check := func(subscriptions bool) {
		for _, o := range things {
			if got := o.lasts(s); o.subscribes == subscriptions && got != stays(o) {
				t.Errorf("%s: lasts is %v, want %v", o.name, got, stays(o))
			}
		}
	}
	check(false)
	if c.losesNotify {
		time.Sleep(notifyRetry)
	}
	check(true)
	s.checkCallback()
	works := w.keeps || w.sim
	if c.restore != nil {
		for _, o := range things {
			s.party(o.user).HangUp(true)
		}
		works = c.restore(s) || works
	}
	if w.renews && c.restore == nil { // the old phone must not share the registration of the next
		s.passwords["21"] = nextPassword
		s.openParty("21b", len(s.parties))
		s.must(s.awaitRegistration("21b"))
	}
	s.checkOldPhone(works, w.keeps && c.restore == nil)
}

// newRevocationStage returns an office of three nodes, and the users of some things, whose phones use the second.
func newRevocationStage(t *testing.T, story *story, system string, things []opened) (s *chainStage, users []string) {
	site := chain.Site{"site": {system, "nodes=3"}}
	for _, o := range things {
		users = append(users, o.user)
		site[o.user] = chain.Habits{"node=2"}
	}
	site["27"] = append(site["27"], "unregistered")
	s = newChainStage(t, story, site, 1)
	if s.ring != nil {
		trunk, err := s.admin.Trunk(t.Context(), "provider")
		s.must(err)
		trunk.ShareEmergency = true
		_, err = s.admin.PutTrunk(t.Context(), api.TrunkChange{Settings: trunk.TrunkSettings, Replace: true})
		s.must(err)
	}
	for _, user := range append([]string{caller1, caller2, callee1, callee2, prober}, users...) {
		if s.agents[user] != nil {
			continue
		}
		s.must(s.admin.AddSubscriber(t.Context(), withPassword(user, chainPassword), false))
		s.openParty(user, len(s.parties))
		if !site[user].Has("unregistered") {
			s.must(s.awaitRegistration(user))
		}
	}
	time.Sleep(time.Second)
	return s, users
}

// keepRegisteredInside gives each user with a subscription a second phone, in the networks that
// every write allows. So the end of the user's last registration is not what ends the subscription.
func (s *chainStage) keepRegisteredInside(things []opened) {
	for _, o := range things {
		if o.subscribes {
			s.openParty(o.user+"b", insideHosts+len(s.parties))
			s.must(s.awaitRegistration(o.user + "b"))
		}
	}
}

// reach has the old phone of 21 call a colleague, who then calls it, and reports which of them ring.
func (s *chainStage) reach() (calls, rings bool) {
	const patience = 100 * ms
	s.party("21").Do(chain.Action{Verb: "dial", Target: prober})
	s.party(prober).Do(chain.Action{Verb: "dial", Target: "21"})
	time.Sleep(patience)
	calls, rings = s.rings(prober), s.rings("21")
	s.party("21").HangUp(true)
	s.party(prober).HangUp(true)
	time.Sleep(patience)
	return calls, rings
}

// measureRevocation logs the time from the start of a command until the things have ended, and until
// the first attempt at which the old phone of 21 neither calls nor rings.
func (s *chainStage) measureRevocation(began time.Time, things []opened, sim bool) {
	ended := make(chan time.Duration)
	go func() {
		for time.Since(began) <= revokeLimit && slices.ContainsFunc(things, func(o opened) bool { return o.lasts(s) }) {
			time.Sleep(5 * ms)
		}
		ended <- time.Since(began)
	}()
	var refused time.Duration
	for reached := true; reached && refused <= revokeLimit; {
		refused = time.Since(began)
		calls, rings := s.reach()
		reached = rings || calls && !sim // beside a new SIM, the password is still good
	}
	all := <-ended
	s.t.Logf("the old phone neither calls nor rings after %v; all has ended after %v", refused, all)
	if max(refused, all) > revokeLimit {
		s.t.Errorf("the revocation takes longer than %v", revokeLimit)
	}
}

// checkOldPhone wants the old phone of 21 to work when it has registered again, or else not at all.
// One that is undisturbed works before that.
func (s *chainStage) checkOldPhone(works, undisturbed bool) {
	if calls, rings := s.reach(); !works && (calls || rings) || undisturbed && (!calls || !rings) {
		s.t.Errorf("the old phone calls: %v, rings: %v, want %v", calls, rings, works)
	}
	s.agents["21"].RegisterAnew()
	time.Sleep(500 * ms)
	calls, rings := s.reach()
	if registered := s.agents["21"].Registered(); registered != works || calls != works || rings != works {
		s.t.Errorf("the old phone registers: %v, calls: %v, rings: %v, want %v", registered, calls, rings, works)
	}
}

// restore21 is backup restore --user, which is the way to undo a removal. It refuses a number that has a new holder.
func (s *chainStage) restore21() (returns bool) {
	_, missing := s.admin.Subscriber(s.t.Context(), impiOf("21"))
	if err := s.restoreBackup("21"); err != nil && missing != nil {
		s.t.Errorf("restore the removed user: %v", err)
	}
	return missing != nil
}

// restoreAll is backup restore without options. In a cluster the colleague registers again, as the manual asks.
func (s *chainStage) restoreAll() (returns bool) {
	if s.ring != nil {
		key, err := backup.ReadKey(s.backup.Key)
		s.must(err)
		b, err := backup.Verify(s.t.Context(), s.backup.File, key, nil)
		s.must(err)
		defer b.Close()
		s.must(s.ring[0].client.Restore(s.t.Context(), b, nil))
		return false
	}
	time.Sleep(time.Second)
	for _, n := range s.all {
		n.powerOff()
	}
	s.all[0].restore(s.backup)
	s.all[0].boot()
	time.Sleep(10 * time.Second)
	for _, n := range s.all[1:] {
		_, err := backup.Rejoin(n.cfg)
		s.must(err)
		n.dropRecords()
		n.boot()
	}
	s.giveBack()
	s.agents[prober].RegisterAnew()
	s.must(s.awaitRegistration(prober))
	return false
}
