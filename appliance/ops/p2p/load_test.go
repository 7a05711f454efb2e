package p2p

import (
	"encoding/base64"
	"net/netip"
	"os"
	"reflect"
	"strings"
	"testing"
)

func fullSettings() Settings {
	return Settings{
		Version: settingsVersion, Ring: Ring{Domain: domain, Aliases: []string{"pbx.example.org"}, Secret: []byte(strings.Repeat("s3cr", 8)), Cluster: true},
		Address: netip.MustParseAddr("192.0.2.1"), Public: netip.MustParseAddr("2001:db8::1"), SIPPort: 5060, RingPort: 7500,
		Bootstrap: "192.0.2.2:7500 [::1]:7500", NewRing: true, Ordinary: true, CA: true, PromoteAbove: 5000, CDRKeepDays: new(0),
		Certificate: "/etc/a&b.pem", Key: "/etc/sip.key", WSPort: 8088, WSSPort: 8089, Metrics: netip.MustParseAddrPort("0.0.0.0:9090"), BackupHook: "/bin/copy",
	}
}

// savedText returns a directory with settings, and the text of their file.
func savedText(t testing.TB, s Settings) (dir, text string) {
	dir = t.TempDir()
	if err := (Node{Dir: dir}).save(s); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(SettingsFile(dir))
	if err != nil {
		t.Fatal(err)
	}
	return dir, string(b)
}

func TestSettingsAsPeopleSaveThem(t *testing.T) {
	dir, clean := savedText(t, fullSettings())
	secret := base64.StdEncoding.EncodeToString(fullSettings().Ring.Secret)
	edit := func(old, changed string) string { return strings.Replace(clean, old, changed, 1) }
	for _, tt := range []struct{ name, text, want string }{
		{"the file as the PN has written it", clean, ""},
		{"an editor on Windows", "\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n"), ""},
		{"tabs and no-break spaces", strings.NewReplacer("\n  ", "\n\t", ": ", ":\u00a0").Replace(clean), ""},
		{"one line", strings.NewReplacer("\n", "", ": ", ":").Replace(clean), ""},
		{"a port alone", edit("0.0.0.0:9090", ":9090"), ""},
		{"a number in quotes", edit("5060", `"5060"`), ""},
		{"a key in upper case", edit("sip_port", "SIP_Port"), ""},
		{"a comma after the last key", edit(`"/bin/copy"`, `"/bin/copy",`), ""},
		{"a line is added last", edit("\n}", "\n\"metrics_listen\": \"192.0.2.1:9090\",\n}"), "a comma is missing after backup_hook; write it at the end of this line"},
		{"a line is added after the end", clean + `"metrics_listen": ":9090"`, "this comes after the last }; move it"},
		{"a misspelt key", edit("sip_port", "sip-port"), `pn.json:13: unknown key "sip-port"; write sip_port`},
		{"a key of a node's file", edit("metrics_listen", "metrics"), `unknown key "metrics"; remove it, or write one of address,`},
		{"a key twice", edit("ring_port", "sip_port"), "pn.json:14: sip_port is written twice, first on line 13; write it once"},
		{"a port of 0", edit("5060", "0"), "pn.json:13: sip_port is 0; write a port"},
		{"a word for a number", edit("5060", `"sip"`), `pn.json:13: sip_port "sip" is not a whole number; write a port`},
		{"a name for an address", edit("0.0.0.0:9090", "localhost:9090"), `metrics_listen "localhost:9090" is a name with a port, and names are not looked up; write an IP`},
		{"a relative path", edit("/bin/copy", "copy"), "backup_hook is not an absolute path; write"},
		{"a space in the domain", edit(`"domain": "`, `"domain": "my `), "ring.domain is not a domain; copy"},
		{"a comment", edit(`  "sip_port"`, `  // "sip_port"`), "pn.json:13: JSON has no comments; remove"},
		{"typographic quotes", edit(`"192.0.2.1"`, "“192.0.2.1”"), "pn.json:11: this is not JSON, after address (it has the non-ASCII"},
		{"a damaged secret", edit(secret, secret+"!"), "pn.json:8: ring.secret is damaged; restore"},
		{"a secret without its quote", edit(secret+`"`, secret), "pn.json:8: the line ends within a text, after secret; end"},
		{"a later version", edit(`"version": 2`, `"version": 3, "new": 1`), "version 3"},
		{"half of the file", clean[:strings.Index(clean, `"ring_port"`)], "pn.json:13: the file ends after sip_port; end it"},
		{"nothing", "", "pn.json:1: the file is empty; restore"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			must(t, os.WriteFile(SettingsFile(dir), []byte(tt.text), 0o600))
			s, err := Load(dir)
			if tt.want == "" && (err != nil || !reflect.DeepEqual(s, fullSettings())) {
				t.Errorf("got %+v, %v", s, err)
			}
			if tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), secret[:8])) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

func FuzzLoad(f *testing.F) {
	dir, clean := savedText(f, fullSettings())
	f.Add(clean)
	f.Add(`{"ring": [{"aliases": {}}], "address": {}, "ca": null}`)
	f.Fuzz(func(t *testing.T, text string) {
		must(t, os.WriteFile(SettingsFile(dir), []byte(text), 0o600))
		if s, err := Load(dir); err == nil && s.problems() != nil {
			t.Errorf("%+v is accepted", s)
		}
	})
}
