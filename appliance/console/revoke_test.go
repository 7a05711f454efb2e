package console

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/crypto/ssh"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
)

// mayChange reports whether a new session of a connection may do more than a viewer.
func mayChange(c *ssh.Client) bool {
	s, err := c.NewSession()
	if err != nil {
		return false
	}
	defer func() { _ = s.Close() }()
	return s.Run("worker failover p1 --yes") == nil
}

// The simulation has the same table for access files.
//
//test:long -run ^the_key_is_removed$/^all$
func TestRevokingAKeyEndsAccess(t *testing.T) {
	for way, revoke := range map[string]func(*place, ssh.Signer) error{
		"the key is removed": func(p *place, _ ssh.Signer) error { return os.WriteFile(p.keys, nil, 0o600) },
		"the key is replaced": func(p *place, _ ssh.Signer) error {
			return os.WriteFile(p.keys, []byte(line(key(p.t), api.Administrator, "alice")), 0o600)
		},
		"its role is lowered": func(p *place, k ssh.Signer) error {
			return os.WriteFile(p.keys, []byte(line(k, api.Viewer, "alice")), 0o600)
		},
		"the file is deleted": func(p *place, _ ssh.Signer) error { return os.Remove(p.keys) },
	} {
		for _, restore := range []string{"all", "twice", "old credentials", "new machine"} {
			t.Run(way+"/"+restore, func(t *testing.T) {
				t.Parallel()
				p, k := open(t, 0), key(t)
				must := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				logsIn := func() bool {
					c, err := p.dial(ssh.PublicKeys(k))
					if err != nil {
						return false
					}
					defer func() { _ = c.Close() }()
					return mayChange(c)
				}
				saved := line(k, api.Administrator, "alice")
				p.let(saved)
				c, err := p.dial(ssh.PublicKeys(k))
				must(err)
				defer func() { _ = c.Close() }()
				if !mayChange(c) {
					t.Fatal("the key is a viewer's")
				}
				s := screens(t, c, 80, 24)

				must(revoke(p, k))
				if inOpen, inNew := mayChange(c), logsIn(); inOpen || inNew {
					t.Errorf("a new session has the rights: of the open connection %t, of a new one %t", inOpen, inNew)
				}
				s.ended(t)
				s.screen.has(t, "your key was removed, or has another role")

				if restore == "new machine" {
					must(os.RemoveAll(p.keys))
				}
				b := backup.Backup{OldCredentials: restore == "old credentials", Node: backup.Node{Files: map[string][]byte{"authorized_keys": []byte(saved)}}}
				cfg := new(config.Config)
				cfg.Node.DataDir = filepath.Dir(p.keys)
				must(b.Settle(cfg))
				if restore == "twice" {
					must(b.Settle(cfg))
				}
				if got, want := logsIn(), b.OldCredentials && way == "the file is deleted"; got != want {
					t.Errorf("after the restore the key has its rights: %t, want %t", got, want)
				}
			})
		}
	}
}
