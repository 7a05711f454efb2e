package mediaserver

import (
	"errors"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/voicemail"
)

const (
	domain = "example.org"
	owner  = "sip:1001@" + domain
	menu   = "menus: {main: {prompt: a.wav, keys: {1: mailbox 1001}}}"
)

var greeting = wav.Encode(ivrtest.Tone(600, 200*time.Millisecond))

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestServicesFollowTheAdminAndOtherRecordsStay(t *testing.T) {
	a, ctx := Admin{Store: &kvtest.Store{}, Domain: domain}, t.Context()
	must(0, a.Store.Put(ctx, owner, kv.Record{Name: "password", Value: []byte("x")}))
	expect := func(want state.UserServices) {
		t.Helper()
		if got := Services(must(a.Store.Get(ctx, owner))); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	expect(state.UserServices{})
	for _, pin := range []string{"5821", "1234"} {
		if b := must(a.SetMailbox(ctx, "1001", api.MailboxChange{PIN: pin, Greeting: greeting, MaxMessages: 5})); b.TrivialPIN != (pin == "1234") {
			t.Errorf("the PIN %s is trivial: %t", pin, b.TrivialPIN)
		}
	}
	expect(state.UserServices{RingSeconds: 20})
	b := must(a.SetMailbox(ctx, "1001@EXAMPLE.org", api.MailboxChange{RingSeconds: 7}))
	if b.User != owner || !b.HasPIN || !b.OwnGreeting || b.MaxMessages != 5 || b.RetentionDays != 30 {
		t.Errorf("got %+v", b)
	}
	shown := must(a.SetAttendant(ctx, owner, api.AttendantChange{Menu: []byte(menu), Files: map[string][]byte{"a.wav": greeting}}))
	if shown.Menu != menu || !shown.Open || len(shown.Prompts) != 1 || shown.Prompts[0] != (api.AttendantPrompt{Name: "a.wav", Seconds: 0.2}) {
		t.Errorf("got %+v", shown)
	}
	expect(state.UserServices{RingSeconds: 7, Attendant: true})
	must(0, errors.Join(a.RemoveMailbox(ctx, "1001"), a.RemoveAttendant(ctx, "1001")))
	if keys, records := a.Store.(*kvtest.Store).AllKeys(), must(a.Store.Get(ctx, owner)); len(keys) != 1 || len(records) != 1 {
		t.Errorf("the keys %v and the records %v are left", keys, records)
	}
}

func TestARefusedChangeNamesItsCauseAndStoresNothing(t *testing.T) {
	store := &kvtest.Store{}
	a, ctx := Admin{Store: store, Domain: domain}, t.Context()
	set := func(user string, c api.MailboxChange) error { _, err := a.SetMailbox(ctx, user, c); return err }
	attend := func(menu string, files map[string][]byte) error {
		_, err := a.SetAttendant(ctx, "1000", api.AttendantChange{Menu: []byte(menu), Files: files})
		return err
	}
	broken := Admin{Store: &kvtest.Store{}, Domain: domain}
	broken.Store.(*kvtest.Store).Fail(errors.New("down"), nil)
	for want, err := range map[string]error{
		`invalid: "" is not a user`:                          set("", api.MailboxChange{}),
		`invalid: "tel:+49" is not a user`:                   set("tel:+49", api.MailboxChange{}),
		"invalid: a PIN must have 4 to 12 digits":            set("1001", api.MailboxChange{PIN: "12a4", Greeting: greeting}),
		"invalid: the retention in days is -1":               set("1001", api.MailboxChange{RetentionDays: -1}),
		"invalid: greeting: the file is MP3":                 set("1001", api.MailboxChange{Greeting: []byte("ID3\x03")}),
		"invalid: line 1: unknown key":                       attend("menu: 1", nil),
		`invalid: prompt "a.wav": the file is missing`:       attend(menu, nil),
		`invalid: prompt "a.wav": the WAV file is truncated`: attend(menu, map[string][]byte{"a.wav": greeting[:100]}),
		"not_found: " + owner + " has no mailbox":            a.RemoveMailbox(ctx, "1001"),
		"not_found: " + owner + " has no message":            a.DeleteVoiceMessage(ctx, "1001", "x"),
		"not_found: " + owner + " has no attendant":          a.RemoveAttendant(ctx, "1001"),
		"unavailable: read the mailbox":                      broken.RemoveMailbox(ctx, "1001"),
	} {
		if e, ok := errors.AsType[*api.Error](err); !ok || !strings.HasPrefix(string(e.Code)+": "+e.Message, want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if keys := store.AllKeys(); len(keys) > 0 {
		t.Errorf("stored %v", keys)
	}
}

func TestATargetSurvivesItsURI(t *testing.T) {
	for _, aor := range []string{owner, "sip:+4930123@example.org", "sip:a%20b;c=d&e@[2001:db8::1]"} {
		want := must(sipmsg.ParseURI(aor)).AOR()
		for _, uri := range []string{service.DepositURI("192.0.2.1:5070", want, 486), service.AttendantURI(domain, want)} {
			if got := targetOf(must(sipmsg.ParseURI(uri))); got != want {
				t.Errorf("%s has the target %q, want %q", uri, got, want)
			}
		}
	}
}

func TestTheCallerOfAMessage(t *testing.T) {
	for _, tt := range []struct {
		from, asserted, privacy string
		want                    voicemail.Caller
	}{
		{"\"Desk \u202e2\" <sip:9@x>", "<sip:20@example.org>", "none", voicemail.Caller{From: "Desk 2 <sip:20@example.org>", Number: "20"}},
		{"<sip:anonymous@anonymous.invalid>", "<sip:20@example.org>", "id", voicemail.Caller{From: "sip:anonymous@anonymous.invalid"}},
		{"\"\\\"Ali\u200cReza\\\"\" <sip:20@x>", "<sip:20@example.org>", "none", voicemail.Caller{From: "\"Ali\u200cReza\" <sip:20@example.org>", Number: "20"}},
		{"<tel:+49-30>", "", "none", voicemail.Caller{From: "tel:+4930", Number: "+4930"}},
	} {
		m := sipmsg.NewRequest("INVITE", owner)
		m.Add(sipmsg.From, tt.from)
		m.Add(sipmsg.PAssertedIdentity, tt.asserted)
		m.Add(sipmsg.Privacy, tt.privacy)
		if got := callerOf(m); got != tt.want {
			t.Errorf("got %+v, want %+v", got, tt.want)
		}
	}
}
