package console

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"bellwether/controller/api"
)

// securityKey signs as a FIDO authenticator does (OpenSSH's PROTOCOL.u2f).
type securityKey struct {
	public  ssh.PublicKey
	private ed25519.PrivateKey
	flags   byte // 1: the user was present
}

const application = "ssh:"

func newSecurityKey(t *testing.T, flags byte) securityKey {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ssh.ParsePublicKey(ssh.Marshal(struct{ Type, Key, Application string }{ssh.KeyAlgoSKED25519, string(public), application}))
	if err != nil {
		t.Fatal(err)
	}
	return securityKey{key, private, flags}
}

func (k securityKey) PublicKey() ssh.PublicKey { return k.public }

func (k securityKey) Sign(_ io.Reader, data []byte) (*ssh.Signature, error) {
	app, message := sha256.Sum256([]byte(application)), sha256.Sum256(data)
	flagsAndCounter := []byte{k.flags, 0, 0, 0, 1}
	blob := ed25519.Sign(k.private, slices.Concat(app[:], flagsAndCounter, message[:]))
	return &ssh.Signature{Format: ssh.KeyAlgoSKED25519, Blob: blob, Rest: flagsAndCounter}, nil
}

func TestASecurityKeyNeedsATouchUnlessItsLineWaivesIt(t *testing.T) {
	p := open(t, 0)
	touched, waived, untouched := newSecurityKey(t, 1), newSecurityKey(t, 0), newSecurityKey(t, 0)
	p.let(line(touched, api.Viewer, "alice"), "no-touch-required,"+line(waived, api.Viewer, "bob"), line(untouched, api.Viewer, "carol"))
	for name, key := range map[string]securityKey{"touched": touched, "waived": waived} {
		c, err := p.dial(ssh.PublicKeys(key))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if out, errs, code := run(t, c, "status"); code != 0 || !strings.Contains(out, "example.test") {
			t.Errorf("%s: status = %q, %q, %d", name, out, errs, code)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
	if c, err := p.dial(ssh.PublicKeys(untouched)); err == nil {
		t.Errorf("a key without the option logs in without a touch (close: %v)", c.Close())
	}
}
