package configfile

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
	"bellwether/cscf/hss/digest"
)

const office = `settings:
  dial.country: NO
users:
  007: {name: Ærø, number: +4930555010, mailbox: yes, dnd: NO, ring: 1m}
  21:
    name: 09:00
    block: 0900*, 0137*
    mailbox:
      keep-days: 010
groups:
  60: {members: [007, 21], strategy: Linear}
attendants:
  50:
    menus:
      main: {keys: {1: transfer 60}}
routes:
  - {match: any, trunk: acme, priority: 0}
`

const officeExported = `# bellwether config export
settings:
  dial.country: "NO"
users:
  "007": {name: Ærø, number: "+4930555010", mailbox: true, ring: 60s, dnd: off}
  21: {name: "09:00", mailbox: {keep-days: 10}, block: [0900*, 0137*]}
groups:
  60: {members: ["007", 21], strategy: linear}
attendants:
  50:
    menus:
      main: {keys: {1: transfer 60}}
routes:
  - {match: any, trunk: acme, priority: 0}
# end of the export
`

func written(t testing.TB, c api.Config) string {
	var text strings.Builder
	if err := configtext.Write(&text, c); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func parsed(t testing.TB, text string) *File {
	t.Helper()
	f, err := Parse("f", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestValuesAreReadAsWrittenHoweverTheFileIsSaved(t *testing.T) {
	for name, save := range map[string]func(string) string{
		"as it is":         func(s string) string { return s },
		"with a BOM":       func(s string) string { return "\ufeff" + s },
		"with CRLF":        func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"as UTF-16, CRLF":  func(s string) string { return inUTF16(strings.ReplaceAll(s, "\n", "\r\n"), binary.LittleEndian) },
		"as UTF-16, big":   func(s string) string { return inUTF16(s, binary.BigEndian) },
		"without last end": func(s string) string { return strings.TrimSuffix(s, "\n") },
	} {
		for _, text := range []string{office, officeExported} {
			if d := cmp.Diff(officeExported, written(t, parsed(t, save(text)).Config)); d != "" {
				t.Errorf("%s: %s", name, d)
			}
		}
	}
}

func TestAliasesAndMergesStandForTheirValues(t *testing.T) {
	f := parsed(t, "x-desk: &desk {class: internal, mailbox: true}\nusers:\n  21: *desk\n  22: {<<: *desk, class: premium}\n")
	if got := written(t, f.Config); !strings.Contains(got, "  21: {mailbox: true, class: internal}\n  22: {mailbox: true, class: premium}\n") {
		t.Error(got)
	}
}

func TestOpeningHoursHaveBothNotationsInBothPlaces(t *testing.T) {
	const (
		asText    = "timezone: UTC, hours: 'mon-fri 09:00-12:00, 13:00-17:00; sat 10:00-14:00', closed-days: '12-25, 01-01'"
		asMapping = "timezone: UTC, hours: {mon-fri: [09:00-12:00, 13:00-17:00], sat: 10:00-14:00}, closed_days: [12-25, 01-01]"
	)
	for _, section := range []string{"hours", "agent-groups"} {
		got, want := parsed(t, section+": {21: {"+asMapping+"}}"), parsed(t, section+": {21: {"+asText+"}}")
		if d := cmp.Diff(want.Config, got.Config); d != "" {
			t.Error(d)
		}
	}
	menu := parsed(t, "attendants: {50: {"+asText+", menus: {main: {keys: {1: mailbox:21}}}}}").Config.Attendants[0].Menu
	for _, want := range []string{`{mon-fri: "09:00-12:00, 13:00-17:00", sat: 10:00-14:00}`, "closed_days", "mailbox 21"} {
		if !strings.Contains(menu, want) {
			t.Errorf("%s lacks %s", menu, want)
		}
	}
}

func TestAMistakeHasItsLineAndItsRemedy(t *testing.T) {
	bomb := "x-0: &a0 [x, x, x, x, x, x, x, x]\n"
	for i := range 12 {
		bomb += fmt.Sprintf("x-%d: &a%[1]d [*a%d%s]\n", i+1, i, strings.Repeat(fmt.Sprint(", *a", i), 7))
	}
	for text, want := range map[string]string{
		"":                                                                     "f:1: the file is empty",
		"# only a comment\n":                                                   "f:1: the file is empty",
		"user:\n  21: {}\n":                                                    `f:1: the file has the unknown key "user"; write users`,
		"users:\n  21:\n    nmae: Anna\n":                                      `f:3: user 21 has the unknown key "nmae"; write name`,
		"users:\n  21: {caller_id: 1}\n":                                       "write caller-id",
		"users:\n  21: {email: a@b.c}\n":                                       "write it as mailbox: {email: …}",
		"users:\n  21: {class: natonal}\n":                                     `f:2: class of user 21 is "natonal"; write national`,
		"users:\n  21: {dnd: of}\n":                                            "write off",
		"users:\n  21: {ring: 20}\n":                                           "has no unit; write 20s",
		"users:\n  21: {ring: -1s}\n":                                          "write a time in whole seconds",
		"users:\n  21: Anna\n":                                                 "f:2: user 21 is one value; write keys with values, such as {name: …}",
		"trunks:\n  a: {user: 1, register}\n":                                  "f:2: register of trunk a has no value; write register: on, or register: off",
		"users:\n  21:\n    dnd:\n":                                            "f:3: dnd of user 21 has no value",
		"rooms:\n  70: {pin}\n":                                                "pin of room 70 has no value",
		"settings:\n  ipsec.mode:\n":                                           "setting ipsec.mode has no value",
		"rooms:\n  70:\n    name: Room #2\n":                                   "f:3: a value has a # after a space",
		"rooms:\n  70: {name: Room #2}\n":                                      "f:2: a value has a # after a space",
		"users:\n  21:\n    identities: !a +4915550001\n":                      "f:3: a value begins with !",
		"groups:\n  60:\n    overflow: mailbox: 21\n":                          "f:3: a colon and a space follow mailbox; write it without the space, such as mailbox:21",
		"users:\n  - 21\n":                                                     "f:2: users is a list",
		"users:\n  21: {}\n  22: {}\n  23: {}\n 24: {}\n  25: {}\n":            "f:5: this is not YAML",
		"users:\n\t21: {}\n":                                                   "f:2: this line is indented with a tab",
		"users: {}\nusers: {}\n":                                               "f:2: the section users is written twice, first on line 1",
		"users:\n  21: {name: a, name: b}":                                     "has name twice",
		"groups:\n  60: {members: 21,22}\n":                                    "put that value in quotes, or a list in [ ]",
		"trunks:\n  a: {max-calls: -1}\n":                                      "write a whole number",
		"settings:\n  dial:\n    country: DE\n":                                "write each setting by its whole name",
		"attendants:\n  50:\n    menus:\n      main:\n        kyes:\n":         `f:5: attendant 50: unknown key "kyes"; write keys`,
		"menus:\n  main: {}\n":                                                 "a menu needs a number",
		"node:\n  name: n1\nsip:\n  domain: example.org\n":                     "f:1: this looks like a node's own file",
		officeExported[:strings.Index(officeExported, "groups:")]:              "f:6: this export is truncated",
		"# ours\n" + officeExported[:strings.Index(officeExported, "groups:")]: "f:7: this export is truncated",
		bomb:                           "stand for more than 16 MB",
		"users: &a\n  21: *a\n":        "is an alias of itself",
		strings.Repeat(" ", MaxSize+1): "larger than 64 MB",
		"users: {" + strings.Repeat("a: b, ", 200_000) + "}": "over 1 MB is one object",
	} {
		if _, err := Parse("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: got %v, want %s", text, err, want)
		}
	}
}

func TestASecretInTheFileIsRefusedAndNotRepeated(t *testing.T) {
	for _, text := range []string{
		"users:\n  21: {password: hunter2}", "users:\n  21: {password:hunter2}", "users:\n  21: {password=hunter2}", "users:\n  21: {password hunter2}", "rooms:\n  70: {pin: {value: hunter2}}",
		"trunks:\n  a:\n    password: *hunter2", "settings:\n  alarms.webhook: https://example.org/hunter2", "users:\n  21: {sim: [hunter2]}",
	} {
		if _, err := Parse("f", []byte(text)); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestALargeFileIsReadInPiecesWithItsLines(t *testing.T) {
	const users = 25_000
	var text strings.Builder
	text.WriteString("users:\n")
	for i := range users {
		fmt.Fprintf(&text, "  %d:\n    # a comment\n    name: The user with the number %[1]d\n", i)
	}
	text.WriteString("routes:\n" + strings.Repeat("- match: any\n  trunk: acme\n", users))
	c := parsed(t, text.String()).Config
	if last := c.Users[len(c.Users)-1]; len(c.Users) != users || len(c.Routes) != users || last.Line != 3*users-1 || c.Routes[users-1].Line != 5*users+1 {
		t.Errorf("%d users and %d routes, the last %+v", len(c.Users), len(c.Routes), last)
	}
	if _, err := Parse("f", []byte(text.String()+"users:\n  1: {}\n")); err == nil || !strings.HasPrefix(err.Error(), fmt.Sprintf("f:%d: the section users is written twice", 5*users+3)) {
		t.Error(err)
	}
}

//test:long
func TestMoreObjectsThanASystemHoldsAreRefused(t *testing.T) {
	if _, err := Parse("f", []byte("users:\n"+strings.Repeat("  1:\n", 3_000_000))); err == nil || !strings.Contains(err.Error(), "more objects and values than a system can hold") {
		t.Error(err)
	}
}

func TestOnlyALocalCommandResolvesSecrets(t *testing.T) {
	const text = "users:\n  21:\n    password: {file: 21.txt}\n    sim: {env: SIM}\nrooms:\n  70: {pin: {env: UNSET}}\n"
	if _, err := parsed(t, text).Resolve(nil, "example.org"); err == nil || !strings.HasPrefix(err.Error(), "f:3: the SSH console reads no file and no variable") {
		t.Errorf("without a machine: %v", err)
	}
	dir, key := t.TempDir(), strings.Repeat("ab", 16)
	if err := os.WriteFile(filepath.Join(dir, "21.txt"), []byte(inUTF16("secret\r\n", binary.LittleEndian)), 0o600); err != nil {
		t.Fatal(err)
	}
	f := parsed(t, text)
	warnings, err := f.Resolve(&Local{Dir: dir, Getenv: func(name string) string { return map[string]string{"SIM": "K=" + key + " OPc=" + key}[name] }}, "example.org")
	if want := "[f:6: the variable UNSET is not set; a stored secret stays]"; err != nil || fmt.Sprint(warnings) != want {
		t.Errorf("got %v, %v", warnings, err)
	}
	u := f.Config.Users[0]
	if want := digest.HA1(digest.MD5, "21", "example.org", "secret"); u.Password.Value != "" || u.Password.HA1[2] != want || u.SIM.Value != key+" "+key || f.Config.Rooms[0].PIN.Given() {
		t.Errorf("the password is %q and %v", u.Password.Value, u.Password.HA1)
	}
}

func TestARecordingIsTakenFromTheFolderOfItsNumberFirst(t *testing.T) {
	f := parsed(t, "users:\n  21: {mailbox: {greeting: a.wav}}\n  22: {mailbox: {greeting: a.wav}}\n  23: {mailbox: {greeting: b.wav}}\n")
	_, err := f.Resolve(&Local{Dir: "d", Audio: func(name string, _ time.Duration) ([]byte, error) {
		if name != "d/21/a.wav" && name != "d/a.wav" {
			return nil, os.ErrNotExist
		}
		return []byte(name), nil
	}}, "example.org")
	if u := f.Config.Users; err != nil || string(u[0].Mailbox.Audio) != "d/21/a.wav" || string(u[1].Mailbox.Audio) != "d/a.wav" || u[2].Mailbox.Audio != nil {
		t.Errorf("got %q, %q, %q, %v", u[0].Mailbox.Audio, u[1].Mailbox.Audio, u[2].Mailbox.Audio, err)
	}
}

// FuzzParse also checks that what is read is written so that it reads the same.
func FuzzParse(f *testing.F) {
	f.Add(office)
	f.Add("x-a: &a {name: \"a\\nb\\n\"}\nrooms: {70: {<<: *a, pin: hidden}}\nifc: {all: {criteria: [{uri: 'a,b'}], use-set: 1}}\nvoicemail: {language: fr}")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := Parse("f", []byte(text))
		if err != nil {
			return
		}
		once := written(t, file.Config)
		if twice := written(t, parsed(t, once).Config); twice != once {
			t.Errorf("%q is written as\n%s\nand then as\n%s", text, once, twice)
		}
	})
}
