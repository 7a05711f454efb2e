package p2p

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func adminOf(t *testing.T, n *node) *api.Client {
	c, err := n.Admin(t.Context())
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

func newSubscriber(user, secret string) api.NewSubscriber {
	impi, algorithms := user+"@"+domain, provisioning.Algorithms{}
	return api.NewSubscriber{
		IMPI: impi, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}},
		HA1: algorithms.Credentials(impi, domain, secret), ShortHA1: algorithms.Credentials(user, domain, secret),
	}
}

func refusedAs(t *testing.T, err error, code api.Code, text string) {
	t.Helper()
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != code || !strings.Contains(e.Message, text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

// awaitStatus waits for a status that is summed up so: PNs up, subscribers, users and the codes of alarms.
func awaitStatus(t *testing.T, c *api.Client, want string) (st api.Status) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() (err error) {
		if st, err = c.Status(t.Context()); err != nil {
			return err
		}
		up := slices.DeleteFunc(slices.Clone(st.Nodes), api.Node.Down)
		got := fmt.Sprintf("%d/%d up, %d subscribers, %d users", len(up), len(st.Nodes), st.Subscribers, st.Users)
		for _, a := range api.RootCauses(st.Alarms) {
			if code, _, _ := strings.Cut(a.Code, ":"); code != "disk_low" { // of the machine that runs the test
				got += ", " + code
			}
		}
		if got != want {
			return fmt.Errorf("the status is %q, want %q", got, want)
		}
		return nil
	})
	return st
}

//test:long
func TestSubscribersAreManagedByTheAdminAPI(t *testing.T) {
	simulate(t, func(t *testing.T) {
		// Not parallel: the import takes all processors, and other rings would miss their heartbeats.
		ctx, ring := t.Context(), newRing(t, 3)
		c, other := adminOf(t, ring[0]), adminOf(t, ring[2])
		var rows []api.SubscriberUpdate
		var want []string
		for i := range 3000 { // more than a reply of a PN holds
			s := newSubscriber(fmt.Sprint(10000+i), password)
			s.Line, want = i+2, append(want, s.IMPI)
			rows = append(rows, api.SubscriberUpdate{NewSubscriber: s})
		}

		for text, change := range map[string]func(*api.SubscriberUpdate){
			"line 9: sim@example.org has a SIM": func(u *api.SubscriberUpdate) {
				u.AKA = &api.AKA{K: strings.Repeat("0", 32), OPc: strings.Repeat("1", 32)}
			},
			"has 2 public identities":       func(u *api.SubscriberUpdate) { u.Numbers = []string{"tel:+4930123"} },
			"has the identity sip:other@":   func(u *api.SubscriberUpdate) { u.Identities[0].URI = "sip:other@" + domain },
			"has the realm elsewhere":       func(u *api.SubscriberUpdate) { u.Realm = "elsewhere" },
			"not a user name in the ring's": func(u *api.SubscriberUpdate) { u.IMPI = "sim@example.net" },
		} {
			bad := api.SubscriberUpdate{NewSubscriber: newSubscriber("sim", password)}
			bad.Line = 9
			change(&bad)
			eventually.NoError(t, soak.HangTimeout, func() error { return c.ExportSubscribers(ctx, func(api.Subscriber) error { return nil }) })
			_, err := c.MergeSubscribers(ctx, []api.SubscriberUpdate{rows[0], bad}, false, nil)
			refusedAs(t, err, api.Invalid, text)
		}
		for _, step := range []struct {
			dry  bool
			want string
		}{{true, "3000 subscribers added, 0 updated"}, {false, "3000 subscribers added, 0 updated"}, {false, "0 subscribers added, 0 updated, 3000 unchanged"}} {
			if result, err := c.MergeSubscribers(ctx, rows, step.dry, nil); err != nil || result.Summary() != step.want {
				t.Fatalf("the import: %q, %v, want %q", result.Summary(), err, step.want)
			}
		}

		var exported, forward, backward []string
		must(t, other.ExportSubscribers(ctx, func(s api.Subscriber) error { exported = append(exported, s.IMPI); return nil }))
		impis := func(q api.SubscriberQuery) (names []string, prev, next string) {
			page, err := other.Subscribers(ctx, q)
			must(t, err)
			for _, s := range page.Subscribers {
				names = append(names, s.IMPI)
			}
			return names, page.Prev, page.Next
		}
		for names, _, next := impis(api.SubscriberQuery{Limit: 700}); ; names, _, next = impis(api.SubscriberQuery{Limit: 700, After: next}) {
			if forward = append(forward, names...); next == "" {
				break
			}
		}
		for prev := api.End; prev != ""; {
			var names []string
			names, prev, _ = impis(api.SubscriberQuery{Limit: 700, Before: prev})
			backward = append(names, backward...)
		}
		if !slices.Equal(exported, want) || !slices.Equal(forward, want) || !slices.Equal(backward, want) {
			t.Errorf("%d subscribers are exported, %d listed and %d listed backwards, want %d in order", len(exported), len(forward), len(backward), len(want))
		}
		if names, _, _ := impis(api.SubscriberQuery{Match: "1299", Sort: "-impi", Limit: 2}); !slices.Equal(names, []string{want[2999], want[2998]}) {
			t.Errorf("the last two of a match are %v", names)
		}
		_, err := other.Subscribers(ctx, api.SubscriberQuery{After: "x"})
		refusedAs(t, err, api.Invalid, "not a place")

		phone := newPhone(t, "10007", ring[1], false)
		phone.register(200)
		awaitStatus(t, c, "3/3 up, 3000 subscribers, 1 users")
		if page, err := c.Users(ctx, api.UserQuery{}); err != nil || len(page.Users) != 1 || page.Users[0].PCSCF.Home != string(ring[1].Peer()) {
			t.Errorf("the users are %+v, %v", page.Users, err)
		}
		if u, err := c.User(ctx, "10007"); err != nil || len(u.Contacts) != 1 || !strings.Contains(u.Contacts[0].URI, phone.contact) {
			t.Errorf("the user is %+v, %v", u, err)
		}

		old, err := c.Subscriber(ctx, "10007")
		must(t, err)
		changed := newSubscriber("10007", "another")
		refusedAs(t, c.AddSubscriber(ctx, changed, false), api.Conflict, "already exists")
		changed.Keep, changed.Was = true, old.Revision
		must(t, c.AddSubscriber(ctx, changed, true))
		refusedAs(t, c.AddSubscriber(ctx, changed, true), api.Conflict, "changed concurrently")
		phone.register(403)
		phone.password = "another"
		phone.register(200)

		_, err = c.SetMailbox(ctx, "10007", api.MailboxChange{PIN: "73915"})
		must(t, err)
		must(t, c.RemoveSubscriber(ctx, old.IMPI))
		refusedAs(t, c.RemoveSubscriber(ctx, old.IMPI), api.NotFound, "no subscriber")
		phone.register(403)
		if page, err := c.Mailboxes(ctx, api.MediaListQuery{}); err != nil || len(page.Mailboxes) != 1 || page.Mailboxes[0].User == "sip:"+old.IMPI {
			t.Errorf("the mailboxes are %+v, %v, want one that is set aside", page.Mailboxes, err)
		}
		_, err = c.Workers(ctx)
		refusedAs(t, err, api.Unsupported, "a ring has no workers")
		if p, err := c.Profile(ctx, api.ProfileQuery{Process: api.FrontProcess, Kind: "heap", For: time.Second}); err != nil || len(p.Data) == 0 {
			t.Errorf("a profile has %d bytes, %v", len(p.Data), err)
		}
	})
}

func TestAlarmsAndMetricsTellOfPNsThatAreDown(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ctx, ring := t.Context(), newRing(t, 3, "alice")
		ring[0].stop()
		s, err := Load(ring[0].Dir)
		must(t, err)
		s.Metrics = netip.AddrPortFrom(s.Address, 19100)
		must(t, Node{Dir: ring[0].Dir}.save(s))
		c := adminOf(t, start(t, ring[0].Dir, nil))
		awaitStatus(t, c, "3/3 up, 1 subscribers, 0 users")

		ring[2].stop()
		st := awaitStatus(t, c, "2/3 up, 1 subscribers, 0 users, node_down")
		down := string(ring[2].Peer())
		must(t, c.Acknowledge(ctx, "node_down:"+down+"@"+down, true))
		refusedAs(t, c.Acknowledge(ctx, "cut_off@"+st.Node, true), api.NotFound, "no alarm")
		resp, err := httpGet(t, "http://"+s.Metrics.String()+"/metrics")
		must(t, err)
		page, err := io.ReadAll(resp.Body)
		must(t, errors.Join(err, resp.Body.Close()))
		manual, err := os.ReadFile("../../../docs/reference/metrics.md")
		must(t, err)
		for _, want := range []string{
			fmt.Sprintf("bellwether_node_up{node=%q} 0\n", down), fmt.Sprintf("bellwether_node_up{node=%q} 1\n", st.Node),
			`bellwether_alarm{acknowledged="true",code="node_down"`, "bellwether_subscribers 1\n", "bellwether_ring_cut_off 0\n",
		} {
			if !strings.Contains(string(page), want) {
				t.Errorf("the metrics lack %q:\n%s", want, page)
			}
		}
		for line := range strings.Lines(string(page)) {
			if words := strings.Fields(line); words[1] == "TYPE" && !strings.Contains(string(manual), strings.TrimPrefix(words[2], "bellwether_")) {
				t.Errorf("the manual lacks %s", words[2])
			}
		}

		ring[1].stop()
		awaitStatus(t, c, "1/3 up, 1 subscribers, 0 users, cut_off")
		if b, err := c.Backup(ctx, ""); err != nil || len(b.Contents.Lacks) == 0 {
			t.Errorf("the backup of a PN that is cut off: %+v, %v, want it incomplete", b.Contents, err)
		}
	})
}

func TestABackupIsRestoredIntoANewRingAndARunningOne(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ctx, old := t.Context(), newRing(t, 2, "alice", "bob")
		c := adminOf(t, old[0])
		greeting := wav.Encode(slices.Repeat([]int16{4000, -4000}, 8000))
		_, err := c.SetMailbox(ctx, "alice", api.MailboxChange{PIN: "73915", Greeting: greeting})
		must(t, err)
		want, err := c.Greeting(ctx, "alice")
		must(t, err)
		operate(t, old[0]).set("dial.country", "DE")
		operate(t, old[0]).set("dial.emergency_corrections", "help=1221")
		caller := newPhone(t, "bob", old[1], false)
		caller.dial("tel:112")
		caller.expect(380)
		awaitStatus(t, c, "2/2 up, 2 subscribers, 0 users, emergency_call")
		var made api.Backup
		eventually.NoError(t, soak.HangTimeout, func() (err error) {
			if made, err = c.Backup(ctx, ""); err == nil && (len(made.Contents.Lacks) > 0 || made.Contents.CallRecords != 1) {
				err = fmt.Errorf("the backup has %+v", made.Contents)
			}
			return err
		})
		if file, err := os.ReadFile(made.File); err != nil || strings.Contains(string(file), "alice@") {
			t.Errorf("the backup shows a user, or cannot be read: %v", err)
		}
		key, err := backup.ReadKey(made.Key)
		must(t, err)
		b, err := backup.Verify(ctx, made.File, key, nil)
		must(t, err)
		defer b.Close()

		fresh := newRing(t, 1)[0]
		eventually.NoError(t, soak.HangTimeout, func() error { return fresh.Restore(ctx, b, nil) })
		newPhone(t, "alice", fresh, false).register(200)
		if got, err := pnadmin.NewMedia(fresh.Client, domain).Greeting(ctx, "alice"); err != nil || !slices.Equal(got, want) {
			t.Errorf("the restored greeting has %d bytes, %v, want %d", len(got), err, len(want))
		}
		if page, err := adminOf(t, fresh).CallRecords(ctx, api.CallRecordQuery{}); err != nil || len(page.Records) != 1 || !page.Records[0].Emergency {
			t.Errorf("the restored call records are %+v, %v", page.Records, err)
		}
		if settings, err := adminOf(t, fresh).Settings(ctx); err != nil || !slices.ContainsFunc(settings, func(s api.Setting) bool { return s.Value == "DE" }) {
			t.Errorf("the restored settings are %+v, %v", settings, err)
		}
		if all, err := adminOf(t, fresh).ListEmergencyNumbers(ctx); err != nil || !strings.Contains(fmt.Sprint(all), "{1221 [help]  true}") {
			t.Errorf("the restored emergency numbers are %v, %v", all, err)
		}

		must(t, c.RemoveSubscriber(ctx, "alice@"+domain))
		must(t, c.AddSubscriber(ctx, newSubscriber("bob", "another"), true))
		must(t, old[1].Restore(ctx, b, nil))
		newPhone(t, "alice", old[1], false).register(403)
		b.OldCredentials = true
		must(t, old[1].Restore(ctx, b, nil))
		newPhone(t, "alice", old[1], false).register(200)
		newPhone(t, "bob", old[1], false).register(403)

		old[0].stop()
		dir := filepath.Join(newDir(t), "pn")
		must(t, b.SettlePN(dir))
		awaitStatus(t, adminOf(t, start(t, dir, nil)), "2/2 up, 2 subscribers, 1 users, emergency_call")
	})
}
