package sshkey

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"bellwether/controller/api"
)

func newKey(t testing.TB) ssh.PublicKey {
	t.Helper()
	public, _, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ssh.NewPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// line is a key as ssh-keygen writes it.
func line(key ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

func write(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "authorized_keys")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestALineSaysWhoMayDoWhat(t *testing.T) {
	k := newKey(t)
	private, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	short, err := ssh.NewPublicKey(&private.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, line string
		key        ssh.PublicKey
		who        string
		role       api.Role
		fault      string
	}{
		{"a key as ssh-copy-id writes it may look", line(k) + " alice@laptop", k, "alice@laptop", api.Viewer, ""},
		{"a role", `environment="ROLE=operator" ` + line(k) + " bob", k, "bob", api.Operator, ""},
		{"a role among options without meaning here", `no-port-forwarding,environment="LANG=C",environment="ROLE=administrator",no-X11-forwarding ` + line(k) + " bob", k, "bob", api.Administrator, ""},
		{"no name", line(k), k, ssh.FingerprintSHA256(k), api.Viewer, ""},
		{"a name with an escape sequence", line(k) + " \x1b[31m eve\u202e\x07 <root>", k, "31m eve root", api.Viewer, ""},
		{"a long name", line(k) + " " + strings.Repeat("é", 200), k, strings.Repeat("é", 64), api.Viewer, ""},
		{"a role that does not exist", `environment="ROLE=root" ` + line(k) + " bob", k, "bob", "", `:2: ROLE is "root"`},
		{"two roles", `environment="ROLE=viewer",environment="ROLE=operator" ` + line(k) + " bob", k, "bob", "", "or appears twice"},
		{"an option that limits a key", `from="10.0.0.0/8" ` + line(k) + " bob", k, "bob", "", `:2: the option "from" is unknown`},
		{"a short RSA key", line(short) + " bob", short, "bob", api.Viewer, "1024 bits is too short"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			people, err := Read(write(t, "# people\n"+tt.line+"\n"), os.Geteuid())
			if err != nil {
				t.Fatal(err)
			}
			got, err := people.Find(tt.key)
			if tt.fault != "" {
				if err == nil || !strings.Contains(err.Error(), tt.fault) {
					t.Errorf("Find = %v, want %s", err, tt.fault)
				}
				return
			}
			if err != nil || got.Name != tt.who || got.Role != tt.role {
				t.Errorf("Find = %q, %q, %v; want %q, %q", got.Name, got.Role, err, tt.who, tt.role)
			}
		})
	}
}

func TestAnUnreadableLineIsSaidAndKeepsNobodyElseOut(t *testing.T) {
	k := newKey(t)
	people, err := Read(write(t, "ssh-ed25519 AAAAnonsense alice\n"+line(k)+" bob\n"), os.Geteuid())
	if err != nil {
		t.Fatal(err)
	}
	if p, err := people.Find(k); err != nil || p.Name != "bob" || p.Line != 2 {
		t.Errorf("Find = %+v, %v", p, err)
	}
	if _, err := people.Find(newKey(t)); !errors.Is(err, ErrUnknown) || !strings.Contains(err.Error(), ":1 is not a public key") {
		t.Errorf("a stranger: %v", err)
	}
}

func TestAFileThatOthersMayChangeLetsNobodyIn(t *testing.T) {
	for _, tt := range []struct {
		name, want string
		spoil      func(file string) error
	}{
		{"the file", "run 'chmod go-w ", func(f string) error { return os.Chmod(f, 0o660) }},
		{"its folder", "run 'chmod go-w ", func(f string) error { return os.Chmod(filepath.Dir(f), 0o777) }},
		{"the target of a link", "run 'chmod go-w ", func(f string) error {
			return errors.Join(os.Rename(f, f+".real"), os.Chmod(f+".real", 0o606), os.Symlink(f+".real", f))
		}},
		{"no file", "there is no ", os.Remove},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file := write(t, line(newKey(t))+" alice\n")
			if _, err := Read(file, os.Geteuid()); err != nil {
				t.Fatalf("before: %v", err)
			}
			if err := tt.spoil(file); err != nil {
				t.Fatal(err)
			}
			if _, err := Read(file, os.Geteuid()); err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "all logins are refused") {
				t.Errorf("Read = %v, want %s", err, tt.want)
			}
		})
	}
}

func TestAFileOfAnotherUserLetsNobodyIn(t *testing.T) {
	file, owner := write(t, line(newKey(t))+" alice\n"), 12345
	if os.Geteuid() == 0 { // whose files are always taken
		if err := os.Chown(file, owner+1, -1); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Read(file, owner); err == nil || !strings.Contains(err.Error(), "belongs to another user") {
		t.Errorf("Read = %v", err)
	}
}

func TestTheHostKeyIsMadeOnce(t *testing.T) {
	dir := t.TempDir()
	if _, err := HostFingerprint(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("before: %v", err)
	}
	made, err := Host(dir)
	if err != nil {
		t.Fatal(err)
	}
	again, err := Host(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := ssh.FingerprintSHA256(made.PublicKey())
	if got := ssh.FingerprintSHA256(again.PublicKey()); got != want || made.PublicKey().Type() != ssh.KeyAlgoED25519 {
		t.Errorf("the second start has the key %s, the first %s", got, want)
	}
	if got, err := HostFingerprint(dir); got != want || err != nil {
		t.Errorf("HostFingerprint = %s, %v; want %s", got, err, want)
	}
	if all, _ := os.ReadDir(dir); len(all) != 1 {
		t.Errorf("%d files are left", len(all))
	}
	if info, err := os.Stat(HostFile(dir)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key's file: %v, %v", info.Mode(), err)
	}
	if err := os.WriteFile(HostFile(dir), []byte("nothing"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Host(dir); err == nil || !strings.Contains(err.Error(), "is not a private key") {
		t.Errorf("a damaged key: %v", err)
	}
}

func FuzzPeople(f *testing.F) {
	k := newKey(f)
	f.Add([]byte(`environment="ROLE=operator" ` + line(k) + " alice"))
	f.Add([]byte("a=\"\\\"b c\" ssh-ed25519 AAAA\n\n#\r\n\xff"))
	f.Fuzz(func(t *testing.T, text []byte) {
		people := parse("f", text)
		for _, p := range people.All {
			if p.Name == "" || len([]rune(p.Name)) > 64 || strings.ContainsAny(p.Name, "\x1b\r\n\x00") {
				t.Errorf("name %q", p.Name)
			}
			if p.Fault == nil && p.Role == "" {
				t.Error("somebody is let in without a role")
			}
		}
	})
}
