package attendant

import (
	_ "embed"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/mediaserver/kv/kvtest"
)

//go:embed testdata/office.yaml
var office string

const (
	number  = "sip:1000@example.org"
	welcome = "[440 Hz, 2.0 s]"
	monday  = "2027-01-04T10:00:00+01:00"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func save(t *testing.T, store *kvtest.Store, menu string) *Attendant {
	draft := must(NewDraft([]byte(menu), map[string][]byte{"welcome.wav": wav.Encode(ivrtest.Tone(440, 2*time.Second))}))
	if err := draft.Save(t.Context(), store, number); err != nil {
		t.Fatal(err)
	}
	return must(Load(t.Context(), store, number))
}

// dial calls at a time. Only 1002 has a mailbox, whose greeting is the beep.
func dial(t *testing.T, store *kvtest.Store, a *Attendant, at string) *ivrtest.Caller {
	time.Sleep(time.Until(must(time.Parse(time.RFC3339, at))))
	return ivrtest.Dial(t, func(c ivr.Call) {
		Dialogue{Call: c, Attendant: a, Store: store, Log: slog.New(slog.DiscardHandler), Deposit: func(user string) bool {
			if user == "sip:1002@example.org" {
				c.Say(prompt.Beep)
			}
			return user == "sip:1002@example.org"
		}}.Run()
	})
}

func TestKeys(t *testing.T) {
	const (
		moment  = " One moment, please. "
		invalid = " Sorry, that is not a valid choice. "
	)
	for name, tt := range map[string]struct{ keys, want string }{
		"a key that begins an extension acts after a pause": {"1", welcome + moment + "[transfer sip:1001@example.org]"},
		"or at the pound key":                               {"1#", welcome + moment + "[transfer sip:1001@example.org]"},
		"an extension is dialled":                           {"1234", welcome + moment + "[transfer sip:1234@example.org]"},
		"a mailbox continues in the call":                   {"3", welcome + " beep"},
		"a submenu transfers":                               {"21", welcome + " For extension" + moment + "[transfer sip:20@example.net]"},
		"a submenu leads back":                              {"29*#", welcome + " For extension " + welcome + " " + welcome + " Goodbye."},
		"no key leads to on_timeout":                        {"", welcome + " " + welcome + " " + welcome + moment + "[transfer sip:1009@example.org]"},
		"a short extension is invalid":                      {"12", welcome + invalid + welcome + " " + welcome + moment + "[transfer sip:1009@example.org]"},
		"a foreign number is never dialled":                 {"00491234", welcome + invalid + welcome + " " + welcome + moment + "[transfer sip:1009@example.org]"},
		"the default prompt lists the keys":                 {"2", welcome + " For extension two zero press one To leave a message, press two For more options, press nine Goodbye."},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var store kvtest.Store
				c := dial(t, &store, save(t, &store, office), monday)
				c.Press(tt.keys)
				if got := c.Rest(); got != tt.want {
					t.Errorf("heard %q\nwant  %q", got, tt.want)
				}
			})
		})
	}
}

func TestFailuresReturnToTheMenu(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var store kvtest.Store
		c := dial(t, &store, save(t, &store, office), monday)
		c.FailTransfers(errors.New("486"))
		c.Press("1234")
		c.Expect("Sorry, your call could not be connected. " + welcome)
		c.Press("22")
		c.Expect("Sorry, there is no such mailbox. For extension")
		c.Press("9")
		for range 3 {
			c.Expect(welcome)
			c.Press("7")
		}
		if got, want := c.Rest(), "Sorry, that is not a valid choice. Goodbye."; got != want {
			t.Errorf("heard %q, want %q", got, want)
		}
	})
}

func TestCallsWithoutKeys(t *testing.T) {
	const night = "2027-01-04T20:00:00+01:00"
	closed, _, _ := strings.Cut(office, "  closed:")
	for name, tt := range map[string]struct{ menu, want string }{
		"the menu closed answers at night": {office, "Thank you for calling. We are closed at the moment. beep"},
		"also with a capital":              {strings.Replace(office, " closed:", " Closed:", 1), "Thank you for calling. We are closed at the moment. beep"},
		"or else an announcement":          {closed, "Thank you for calling. We are closed at the moment. Goodbye."},
		"a cycle ends":                     {"menus: {main: {on_timeout: menu main}}", "Thank you for calling. Goodbye."},
		"a failed action is not repeated":  {"menus: {main: {on_timeout: mailbox 7}}", "Thank you for calling. Sorry, there is no such mailbox. Goodbye."},
	} {
		synctest.Test(t, func(t *testing.T) {
			var store kvtest.Store
			if got := dial(t, &store, save(t, &store, tt.menu), night).Rest(); got != tt.want {
				t.Errorf("%s: heard %q, want %q", name, got, tt.want)
			}
		})
	}
}

func TestAudioIsReplacedAndRemovedWithItsMenu(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var store kvtest.Store
		old := save(t, &store, office)
		if save(t, &store, office); len(store.AllKeys()) != 2 {
			t.Errorf("keys %v, want one of audio and the number", store.AllKeys())
		}
		dial(t, &store, old, monday).Expect("Thank you for calling. If you know the extension")
		if err := Remove(t.Context(), &store, number); err != nil || len(store.AllKeys()) != 0 {
			t.Errorf("%v; keys %v", err, store.AllKeys())
		}
	})
}

func TestOpeningHours(t *testing.T) {
	p := must(Parse([]byte(office)))
	for at, want := range map[string]bool{
		"2027-01-04T07:59:59Z": false, "2027-01-04T08:00:00Z": true, "2027-01-04T11:00:00Z": false, "2027-01-08T15:59:00Z": true,
		"2027-07-05T07:00:00Z": true, "2027-07-05T15:00:00Z": false, // summer time
		"2027-01-09T10:00:00Z": false, "2027-01-10T00:30:00Z": true, "2027-01-10T01:00:00Z": false, // Saturday night
		"2027-03-26T09:00:00Z": false, "2028-12-25T09:00:00Z": false, "2029-03-26T09:00:00Z": true,
	} {
		if got := p.Open(must(time.Parse(time.RFC3339, at))); got != want {
			t.Errorf("open at %s: %v, want %v", at, got, want)
		}
	}
}

func TestAMenuAsEditorsSaveIt(t *testing.T) {
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(office)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, file := range map[string]string{
		"BOM and CRLF":    "\ufeff" + strings.ReplaceAll(office, "\n", "\r\n"),
		"UTF-16":          string(wide),
		"no-break spaces": strings.ReplaceAll(office, " ", "\u00a0"),
		"trailing tabs":   strings.ReplaceAll(office, "\n", "\t\n"),
		"a code fence":    "```yaml\n" + office + "```\n",
	} {
		p, err := Parse([]byte(file))
		if err != nil || strings.TrimSpace(p.Text) != strings.TrimSpace(office) || !slices.Equal(must(p.Files()), []string{"welcome.wav"}) {
			t.Errorf("%s: %v, %v", name, p, err)
		}
	}
}

func TestABrokenMenuIsRefusedWithLineAndCause(t *testing.T) {
	for _, tt := range [][3]string{
		{office, "", "line 1: the file is empty"},
		{office, strings.Repeat("#", MaxSize+1), "line 1: the menu is larger"},
		{"Berlin", "Bärlin", `line 1: the time zone "Europe/Bärlin" is unknown`},
		{"Berlin", "B\xe4rlin", "line 1: this is not UTF-8"},
		{"timezone: Europe/Berlin", "", "line 5: closed_days needs a time zone"},
		{"13:00-17:00", "13:00-5:00", `line 3: "13:00-5:00" ends before it begins`},
		{"13:00-17:00", "1pm-5pm", `line 3: "1pm-5pm" is not a period`},
		{"sat:", "fri:", "line 4: Friday has opening hours twice"},
		{"sat:", "sat-xyz:", `line 4: "xyz" is not a day`},
		{"12-25", "25-12", `line 5: "25-12" is not a date`},
		{"  main:", "  start:", "line 1: there is no menu main"},
		{"welcome.wav", "../welcome.wav", "line 8: the prompt"},
		{"prompt:", "promt:", `line 8: unknown key "promt"`},
		{"    extensions", "\textensions", "line 9: this line is indented with a tab"},
		{"1xxx", "1*", `line 9: "1*" is not a pattern`},
		{"1: transfer 1001", "1: call 1001", `line 11: "call 1001" is not an action`},
		{"1: transfer 1001", "1: transfer 10 01", `line 11: "10 01" is not a user`},
		{"1: transfer 1001", "1:", "line 11: an action is empty"},
		{"1: transfer 1001", "10: hangup", `line 11: "10" is not a key`},
		{"menu support", "menu sales", `line 12: there is no menu "sales"`},
		{"3: mailbox", "1: mailbox", `line 13: "1" is written twice, first on line 11`},
		{"      3: mailbox", "     3: mailbox", "this is not YAML"},
		{`"#"`, "#", "line 15: the keys * and # need quotes"},
		{"tries: 1", "tries: 0", `line 19: tries is "0"; write 1 to 9`},
		{"  closed:", "---\nclosed:", "line 25: a second document"},
	} {
		_, err := Parse([]byte(strings.Replace(office, tt[0], tt[1], 1)))
		if err == nil || !strings.Contains(err.Error(), tt[2]) {
			t.Errorf("got %v, want %s", err, tt[2])
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(office))
	f.Add([]byte("menus: &a {main: *a}"))
	f.Fuzz(func(t *testing.T, file []byte) {
		p, err := Parse(file)
		if err == nil {
			p.Open(time.Now())
		} else if !strings.HasPrefix(err.Error(), "line ") || strings.Contains(err.Error(), "\n") {
			t.Errorf("the error %q is not one line with a line number", err)
		}
	})
}

func TestAMenuRepeatsItsPromptAfterAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &kvtest.Store{}
		a := save(t, store, office)
		successor := func(c ivr.Call) { Dialogue{Call: c, Attendant: a, Store: store}.Run() }
		c := dial(t, store, a, "2027-01-04T11:59:59+01:00")
		c.Press("2")
		c.Expect("For more options") // and now the office is closed
		c = c.FailOver(successor)
		if before := c.Expect("For extension two zero"); before != "" {
			t.Errorf("heard %q", before)
		}
		c.Press("1")
		c.Expect("One moment")
		if got := c.FailOver(successor).Rest(); got != "[transfer sip:20@example.net]" {
			t.Errorf("heard %q", got)
		}
	})
}
