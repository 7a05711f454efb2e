package cli

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// keysOf returns the keys of an object of the file.
func keysOf(object any) (keys []string) {
	for _, f := range configtext.FieldsOf(reflect.TypeOf(object)) {
		if !f.Key {
			keys = append(keys, f.Name)
		}
	}
	return keys
}

var configCommands = []struct {
	command string
	object  any
	others  string // flags that the file says in another way, or that change nothing that is stored
}{
	{"trunk add", api.ConfigTrunk{}, "password-stdin no-password preset"},
	{"user add", api.ConfigUser{}, "ask-password password-stdin email pin pin-stdin"},
	{"user services", api.ConfigUser{}, "unblock"},
	{"caller set", api.ConfigUser{}, ""},
	{"subscriber add", api.ConfigUser{}, "aka aka-stdin ha1-stdin password-stdin replace"},
	{"group set", api.ConfigGroup{}, ""},
	{"room set", api.ConfigRoom{}, "no-pin pin-stdin"},
	{"voicemail set", api.ConfigMailbox{}, "pin-stdin stock-greeting"},
	{"voicemail configure", api.ConfigVoicemail{}, "password-stdin"},
	{"route add", api.ConfigRoute{}, ""},
	{"hours set", api.ConfigHours{}, ""},
	{"webcall group add", api.ConfigAgentGroup{}, "replace"},
	{"ifc add", api.ConfigCriterion{}, "user all set psi use-set trust replace"},
	{"pn set", api.ConfigPN{}, ""},
}

func TestEachFlagOfAnObjectIsAKeyOfTheFileAndOfItsReference(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/config-file.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range configCommands {
		cmd, _, err := Commands().Find(strings.Fields(c.command))
		if err != nil {
			t.Fatal(err)
		}
		keys := keysOf(c.object)
		cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(slices.Concat(keys, strings.Fields(c.others), []string{"wide"}), f.Name) {
				t.Errorf("%s --%s is no key of %T", c.command, f.Name, c.object)
			}
		})
		for _, key := range keys {
			if !strings.Contains(string(page), "`"+key+"`") {
				t.Errorf("the reference lacks %s of %T", key, c.object)
			}
		}
	}
}

func TestTheSSHConsoleOpensNothingThatAConfigurationNames(t *testing.T) {
	client := api.New(node(t, &admintest.Source{}))
	defer client.Close()
	t.Setenv("PIN", "4711")
	t.Chdir(t.TempDir())
	for _, c := range []struct{ line, stdin, want string }{
		{"config diff -", "rooms: {70: {pin: hidden}}", "+ room 70\n"},
		{"config diff -", "rooms: {70: {pin: {env: PIN}}}", "standard input:1: the SSH console reads no file and no variable"},
		{"config apply - --yes", "trunks: {a: {ca: ca.pem}}", "standard input:1: the SSH console reads no file and no variable"},
		{"config apply office.yaml --yes", "", "the SSH console reads no file; write -"},
		{"config export -o here", "", "the SSH console writes no file"},
		{"config export", "", "  alice: {name: Alice, mailbox: {pin: hidden}}\n"},
	} {
		var out strings.Builder
		if Remote(t.Context(), strings.Fields(c.line), IO{strings.NewReader(c.stdin), &out, &out}, "1.3", client); !strings.Contains(out.String(), c.want) {
			t.Errorf("%s with %q: got %q, want %q", c.line, c.stdin, &out, c.want)
		}
	}
	if left, _ := os.ReadDir("."); len(left) > 0 {
		t.Errorf("it has written %v", left)
	}
}
