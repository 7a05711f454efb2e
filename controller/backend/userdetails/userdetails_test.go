package userdetails_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/controller/state"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv/kvtest"
)

// failing is a media server that cannot store the mailbox of one user.
type failing struct {
	mediaserver.Admin
	user *string
}

func (f failing) SetMailbox(ctx context.Context, user string, c api.MailboxChange) (api.Mailbox, error) {
	if user == *f.user {
		return api.Mailbox{}, api.Errorf(api.Unavailable, "the worker did not answer")
	}
	return f.Admin.SetMailbox(ctx, user, c)
}

func office(t *testing.T) (c *api.Client, failFor *string) {
	media := failing{mediaserver.Admin{Store: &kvtest.Store{}, Domain: "example.org"}, new(string)}
	return admintest.Serve(t, &admintest.Source{State: api.Status{Domain: "example.org"}, MediaServer: media}), media.user
}

func user(number, name string, d api.UserDetails) (u api.SubscriberUpdate) {
	u.IMPI, u.Realm, u.Name, u.Details = number+"@example.org", "example.org", name, d
	provisioning.Algorithms{}.SetPassword(&u.NewSubscriber, "secret of "+name)
	return u
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func people() []api.SubscriberUpdate {
	return []api.SubscriberUpdate{
		user("21", "Ann", api.UserDetails{
			Caller: &api.CallerChange{Class: "international"}, PublicNumbers: []string{"030 5550121"},
			Services: &api.ServicesChange{ForwardBusy: new("mailbox:22"), ForwardNoAnswer: new("23"), PickupGroup: new("Sales")},
		}),
		user("22", "Ben", api.UserDetails{Mailbox: &api.MailboxChange{Email: []string{"ben@example.org"}}}),
		user("23", "", api.UserDetails{}),
	}
}

func TestRowsNameEachOtherAndAreStoredOnce(t *testing.T) {
	c, _ := office(t)
	const set = "3 subscribers added, 0 updated; 1 mailbox, 1 class or caller id, 3 services, 1 public number set"
	for _, step := range []struct {
		dry  bool
		want string
	}{{true, set}, {false, set}, {true, "0 subscribers added, 0 updated, 3 unchanged"}, {false, "0 subscribers added, 0 updated, 3 unchanged"}} {
		res := must(c.MergeSubscribers(t.Context(), people(), step.dry, nil))
		if res.Summary() != step.want || strings.Contains(fmt.Sprint(res.Warnings), "without its") {
			t.Fatalf("dry run %t: %q, %v, want %q", step.dry, res.Summary(), res.Warnings, step.want)
		}
		if want := "sip:22@example.org (Ben); mailbox"; step.dry && res.Added > 0 && res.Changes[1].What != want {
			t.Errorf("the changes are %+v, want %q", res.Changes, want)
		}
	}
	ann := must(c.UserServices(t.Context(), "21"))[0]
	if got := fmt.Sprintf("%s %s %s %s %s", ann.ForwardBusy.To, ann.ForwardNoAnswer, ann.PickupGroup, ann.Line.Caller.Class, ann.Line.PublicNumbers); got != "mailbox:22 23 sales international [+49305550121]" {
		t.Errorf("21 has %s", got)
	}
}

func TestARefusedDetailCostsAnImportNoOther(t *testing.T) {
	c, _ := office(t)
	rows := append(people(), user("24", "Dee", api.UserDetails{
		Mailbox: &api.MailboxChange{PIN: "12", Email: []string{"dee@example.org"}}, Caller: &api.CallerChange{Class: "internal", CallerID: "none"},
		Services: &api.ServicesChange{Forward: new("nobody"), DoNotDisturb: new(true)}, PublicNumbers: []string{"+49305550121"},
	}))
	for _, dry := range []bool{true, false} {
		var causes []string
		for _, w := range must(c.MergeSubscribers(t.Context(), rows, dry, nil)).Warnings {
			if w.Line == 4 && strings.HasSuffix(w.Cause, "_refused") {
				causes = append(causes, w.Cause)
			}
		}
		if want := []string{"pin_refused", "caller_id_refused", "public_number_refused", "forwarding_refused"}; !slices.Equal(causes, want) {
			t.Errorf("dry run %t: the warnings are %v, want %v", dry, causes, want)
		}
	}
	dee, mailbox := must(c.UserServices(t.Context(), "24"))[0], must(c.Mailbox(t.Context(), "24"))
	if !dee.DoNotDisturb || dee.Line.Caller.Class != "internal" || len(mailbox.Email) != 1 || mailbox.HasPIN {
		t.Errorf("24 has %+v and %+v", dee, mailbox)
	}
}

func TestAnImportThatWasCutOffIsCompleted(t *testing.T) {
	c, failFor := office(t)
	*failFor = "sip:22@example.org"
	_, err := c.MergeSubscribers(t.Context(), people(), false, nil)
	if e, _ := errors.AsType[*api.Error](err); e == nil || e.Code != api.Code(api.Stopped) || !strings.Contains(e.Message, "line 2: mailbox") {
		t.Fatalf("got %v, want it to stop at line 2", err)
	}
	*failFor = ""
	const want = "2 subscribers added, 0 updated, 1 unchanged; 1 mailbox, 1 class or caller id, 3 services, 1 public number set"
	if got := must(c.MergeSubscribers(t.Context(), people(), false, nil)).Summary(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestANewUserIsRefusedAsAWhole(t *testing.T) {
	c, _ := office(t)
	must(c.MergeSubscribers(t.Context(), people(), false, nil))
	must(c.SetRingGroup(t.Context(), api.RingGroupChange{Number: "60", Members: []string{"21"}}))
	must(c.SetRoom(t.Context(), api.RoomChange{Number: "70"}))
	samePassword, cutOff := user("24", "", api.UserDetails{}), user("26", "", api.UserDetails{})
	cutOff.HA1 = api.LockedCredentials()
	must(c.MergeSubscribers(t.Context(), []api.SubscriberUpdate{samePassword, cutOff}, false, nil))
	samePassword.Name = "Eve"
	for want, u := range map[string]api.SubscriberUpdate{
		"24 is already a user;":                        samePassword,
		"an addition of 26 was cut off":                user("26", "Eve", api.UserDetails{}),
		"21 is already a user: Ann;":                   user("21", "Eve", api.UserDetails{}),
		"23 is already a user;":                        user("23", "Eve", api.UserDetails{}),
		"60 is a ring group":                           user("60", "Eve", api.UserDetails{}),
		"70 is a conference room":                      user("70", "Eve", api.UserDetails{}),
		"110 is an emergency number":                   user("110", "Eve", api.UserDetails{}),
		"public number: +49305550121 is taken":         user("25", "Eve", api.UserDetails{PublicNumbers: []string{"0305550121"}}),
		"public number: +15550100 is an identity":      user("25", "Eve", api.UserDetails{PublicNumbers: []string{"+15550100"}}),
		"public number: 112 is an emergency number":    user("25", "Eve", api.UserDetails{PublicNumbers: []string{"112"}}),
		`e-mail address: "eve" is not`:                 user("25", "Eve", api.UserDetails{Mailbox: &api.MailboxChange{Email: []string{"eve"}}}),
		"class: ":                                      user("25", "Eve", api.UserDetails{Mailbox: &api.MailboxChange{}, Caller: &api.CallerChange{Class: "gold"}}),
		`the name "Eve\r\nX" is not one line of text;`: user("25", "Eve\r\nX", api.UserDetails{}),
	} {
		u.Intent = api.AddUser
		if _, err := c.MergeUser(t.Context(), u, false); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if n := len(must(c.Subscribers(t.Context(), api.SubscriberQuery{})).Subscribers); n != 5 || must(c.Mailbox(t.Context(), "25")).Enabled {
		t.Errorf("there are %d subscribers, or a mailbox was stored", n)
	}
}

func TestNameMailboxAndPublicNumberAreRemoved(t *testing.T) {
	c, _ := office(t)
	must(c.MergeSubscribers(t.Context(), people(), false, nil))
	for _, number := range []string{"21", "22"} {
		var u api.SubscriberUpdate
		u.IMPI, u.Intent, u.NoName = number+"@example.org", api.SetUser, true
		u.Details = api.UserDetails{RemoveMailbox: true, RemovePublicNumbers: []string{"0305550121"}}
		must(c.MergeUser(t.Context(), u, false))
		line := must(c.UserServices(t.Context(), number))[0].Line
		if must(c.Subscriber(t.Context(), number)).Name != "" || must(c.Mailbox(t.Context(), number)).Enabled || line.PublicNumbers != nil {
			t.Errorf("%s has kept one of them", number)
		}
	}
}

func TestAClientAndTheStateAcceptTheSameNames(t *testing.T) {
	for _, name := range []string{"", `"Q" <a>`, "=1+1", "山田 太郎", "می\u200cخواهم", "a\nb", "a\x1b[0m", "a\u202eb", "\xff", strings.Repeat("ä", 64), strings.Repeat("a", 65)} {
		if client, stored := api.CheckName(name), state.CheckUserName(name); (client == nil) != (stored == nil) {
			t.Errorf("%q: %v, but %v", name, client, stored)
		}
	}
}
