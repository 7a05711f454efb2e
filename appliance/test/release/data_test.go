//go:build integration || soak

package release

import (
	"maps"
	"os"
	"slices"
	"testing"
)

func TestStartsOnTheDataDirectory(t *testing.T) {
	eachStored(t, anyRelease, func(t *testing.T, r *release) {
		n := r.unpack(t)
		r.start(t, n)
		n.wantOutput(t, r.contents.State)
		n.wantOutput(t, r.contents.NodeOnly)

		// These phones never register: calls reach them by the stored bindings.
		t.Run("stored registrations take calls", func(t *testing.T) {
			caller := n.phone(t, r.caller(t))
			check(t, caller.Register(hangContext(t)))
			registered := slices.DeleteFunc(r.registered(), func(a account) bool { return a.expired })
			if len(registered) != len(r.contents.Registered) {
				t.Fatalf("got %d phones with a port, want %d", len(registered), len(r.contents.Registered))
			}
			for _, a := range registered {
				line := "user show " + a.AOR
				n.wantOutput(t, map[string]any{line: r.contents.Registered[line]})
				n.phone(t, a)
				call(t, caller, a.AOR)
			}
		})
		if s := r.contents.Services; s != nil {
			n.wantServices(t, *s)
		}
		n.wantAuthenticated(t, r.contents.Phones)
		if v := r.contents.Voicemail; v != nil {
			r.awaitAudioFiles(t, *v, n.DataDir(), n.LogFile())
			n.wantVoicemail(t, *v)
		}
		r.wantRollback(t, n, "saved.yaml")
	})
}

func TestRestoresTheBackup(t *testing.T) {
	eachStored(t, anyRelease, func(t *testing.T, r *release) {
		n := r.unpack(t)
		check(t, os.RemoveAll(n.DataDir()))
		n.mustRun(t, "backup verify --key backup.key backup.tar")
		n.mustRun(t, "backup restore --key backup.key backup.tar --yes")
		r.start(t, n)
		n.wantOutput(t, r.contents.State)
		if r.hasFullBackups() {
			n.wantOutput(t, r.contents.NodeOnly)
			n.wantServices(t, *r.contents.Services)
			n.wantVoicemail(t, *r.contents.Voicemail)
		}
		n.wantAuthenticated(t, r.contents.Phones)
	})
}

// wantOutput checks what commands print. A later version may know more
// settings, a restore adds to the audit log, and a start to the incidents.
func (n *node) wantOutput(t *testing.T, want map[string]any) {
	t.Helper()
	if len(want) == 0 {
		t.Error("a section of contents.json is empty")
	}
	for _, line := range slices.Sorted(maps.Keys(want)) {
		checkSoon(t, line, func() error {
			if line == "pn subscriber list" {
				return n.hasIdentities(t, want[line])
			}
			out, err := n.run(t, line+" --json")
			if err != nil {
				return err
			}
			return hasValues(out, want[line], line == "settings list" || line == "audit" || line == "incident list")
		})
	}
}

// hasIdentities compares the subscribers with the list of their identities, which a PN of 0.2.0 printed.
func (n *node) hasIdentities(t *testing.T, want any) error {
	var identities []string
	convert(t, want, &identities)
	var subscribers []any
	for _, uri := range identities {
		subscribers = append(subscribers, map[string]any{"identities": []any{map[string]any{"uri": uri}}})
	}
	out, err := n.run(t, "subscriber list --json")
	if err != nil {
		return err
	}
	return hasValues(out, subscribers, false)
}

// wantAuthenticated registers every account, and one with a wrong password.
func (n *node) wantAuthenticated(t *testing.T, accounts []account) {
	t.Helper()
	for _, a := range accounts {
		if a.Port = 0; a.K != "" {
			if err := n.phone(t, a).Register(hangContext(t)); err != nil {
				t.Errorf("register %s with AKA: %v", a.User, err)
			}
		} else if got := n.registerDigest(t, a); got != "200" {
			t.Errorf("register %s with %s: got %s, want 200", a.User, a.Algorithm, got)
		}
	}
	wrong := accounts[slices.IndexFunc(accounts, func(a account) bool { return a.Password != "" })]
	wrong.Password += "x"
	if got := n.registerDigest(t, wrong); got != "401" && got != "403" {
		t.Errorf("register %s with a wrong password: got %s, want 401 or 403", wrong.User, got)
	}
}

// registered returns the accounts that have a stored registration.
func (r *release) registered() []account {
	return slices.DeleteFunc(slices.Clone(r.contents.Phones), func(a account) bool { return a.Port == 0 })
}

// caller returns the last account with a password and no stored registration.
func (r *release) caller(t *testing.T) account {
	t.Helper()
	for _, a := range slices.Backward(r.contents.Phones) {
		if a.Port == 0 && a.Password != "" {
			return a
		}
	}
	t.Fatal("contents.json has no phone with a password and without a port")
	return account{}
}
