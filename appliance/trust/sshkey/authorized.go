package sshkey

import (
	"bytes"
	"crypto/rsa"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unicode"

	"golang.org/x/crypto/ssh"

	"bellwether/controller/api"
)

const (
	maxFile = 1 << 20 // bytes
	maxName = 64      // characters
	minRSA  = 2048    // bits
)

// Person is somebody whose key is in the file.
type Person struct {
	Name string        // for the audit log: letters, digits, spaces and @._+-, at most 64
	Role api.Role      // what the person may do
	Key  ssh.PublicKey // by which the person is known
	Line int           // in the file, from 1
	// NoTouch is the option no-touch-required: a security key may sign without a touch.
	NoTouch bool
	// Fault says why the key lets nobody in, though it is in the file.
	Fault error
}

// People are those of a file.
type People struct {
	All    []Person
	Faults []error // of lines that hold no key
}

// ErrUnknown means that a key is not in the file.
var ErrUnknown = errors.New("the key is not in the file")

// Read reads the people in a file that belongs to root or to the user with the
// id owner.
func Read(file string, owner int) (People, error) {
	if err := trusted(file, owner); err != nil {
		return People{}, err
	}
	f, err := os.Open(file)
	if err != nil {
		return People{}, fmt.Errorf("read the authorized keys: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err != nil {
		return People{}, fmt.Errorf("read the authorized keys: %w", err)
	}
	if len(text) > maxFile {
		return People{}, fmt.Errorf("%s is larger than 1 MB; remove the keys that are not needed", file)
	}
	return parse(file, text), nil
}

// Find returns the person of a key.
func (p People) Find(key ssh.PublicKey) (Person, error) {
	i := slices.IndexFunc(p.All, func(q Person) bool { return bytes.Equal(q.Key.Marshal(), key.Marshal()) })
	if i < 0 {
		return Person{}, errors.Join(append([]error{ErrUnknown}, p.Faults[:min(len(p.Faults), 3)]...)...)
	}
	return p.All[i], p.All[i].Fault
}

func parse(file string, text []byte) People {
	var p People
	line := 0
	for l := range bytes.Lines(text) {
		line++
		l = bytes.TrimSpace(l)
		if len(l) == 0 || l[0] == '#' {
			continue
		}
		key, comment, options, _, err := ssh.ParseAuthorizedKey(l)
		if err != nil {
			p.Faults = append(p.Faults, fmt.Errorf("%s:%d is not a public key; write it as ssh-keygen does, such as ssh-ed25519 AAAA... alice", file, line))
			continue
		}
		q := Person{Name: name(comment), Key: key, Line: line}
		if q.Name == "" {
			q.Name = ssh.FingerprintSHA256(key)
		}
		q.NoTouch = slices.ContainsFunc(options, func(o string) bool { return strings.EqualFold(o, NoTouchRequired) })
		q.Role, err = role(options)
		if err == nil {
			err = strong(key)
		}
		if err != nil {
			q.Fault = fmt.Errorf("%s:%d: %w", file, line, err)
		}
		p.All = append(p.All, q)
	}
	return p
}

// NoTouchRequired is the option of authorized_keys, and the extension of
// ssh.Permissions, that waives a security key's test of user presence.
const NoTouchRequired = "no-touch-required"

// moot are options that change nothing of a role: nobody can forward anything.
var moot = []string{
	"no-port-forwarding", "no-agent-forwarding", "no-x11-forwarding", "no-user-rc", NoTouchRequired,
	"port-forwarding", "agent-forwarding", "x11-forwarding", "user-rc", "pty",
}

// role reads what a key may do from its options.
func role(options []string) (api.Role, error) {
	var found api.Role
	for _, o := range options {
		option, value, _ := strings.Cut(o, "=")
		option = strings.ToLower(option)
		if slices.Contains(moot, option) {
			continue
		}
		if option != "environment" {
			return "", fmt.Errorf("the option %q is unknown, so this key is ignored; write only environment=\"ROLE=operator\" before the key, or nothing", option)
		}
		variable, text, _ := strings.Cut(strings.Trim(value, `"`), "=")
		if variable != "ROLE" {
			continue
		}
		if !slices.Contains(api.Roles, api.Role(text)) || found != "" {
			return "", fmt.Errorf("ROLE is %q, or appears twice, so this key is ignored; write viewer, operator or administrator", text)
		}
		found = api.Role(text)
	}
	if found == "" {
		found = api.Viewer
	}
	return found, nil
}

func strong(key ssh.PublicKey) error {
	if c, ok := key.(ssh.CryptoPublicKey); ok {
		if k, ok := c.CryptoPublicKey().(*rsa.PublicKey); ok && k.N.BitLen() < minRSA {
			return fmt.Errorf("an RSA key of %d bits is too short; make one with ssh-keygen -t ed25519", k.N.BitLen())
		}
	}
	if !slices.Contains([]string{
		ssh.KeyAlgoED25519, ssh.KeyAlgoSKED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoSKECDSA256, ssh.KeyAlgoRSA,
	}, key.Type()) {
		return fmt.Errorf("keys of the type %s are not accepted; make one with ssh-keygen -t ed25519", key.Type())
	}
	return nil
}

// name makes a comment harmless for logs and terminals.
func name(comment string) string {
	s := strings.Map(func(r rune) rune {
		switch {
		case unicode.IsLetter(r), unicode.IsDigit(r), strings.ContainsRune("@._+-", r):
			return r
		case unicode.IsSpace(r):
			return ' '
		}
		return -1
	}, strings.ToValidUTF8(comment, ""))
	s = strings.Join(strings.Fields(s), " ")
	if r := []rune(s); len(r) > maxName {
		s = strings.TrimSpace(string(r[:maxName]))
	}
	return s
}

// trusted refuses a file that others may change, as OpenSSH does: itself, or by
// putting another one in its place. In a folder with the sticky bit nobody can
// do that.
func trusted(file string, owner int) error {
	path, err := filepath.EvalSymlinks(file)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("all logins are refused: there is no %s; write a line into it for each person, such as environment=\"ROLE=operator\" ssh-ed25519 AAAA... alice", file)
	}
	if err != nil {
		return fmt.Errorf("read the authorized keys: %w", err)
	}
	for {
		info, err := os.Lstat(path)
		if err != nil {
			return fmt.Errorf("read the authorized keys: %w", err)
		}
		uid := int(info.Sys().(*syscall.Stat_t).Uid)
		if uid != 0 && uid != owner {
			return fmt.Errorf("all logins are refused: %s belongs to another user, who could add keys to %s; run 'chown root %s'", path, file, path)
		}
		if info.Mode()&0o022 != 0 && info.Mode()&fs.ModeSticky == 0 {
			return fmt.Errorf("all logins are refused: others may write %s, and so add keys to %s; run 'chmod go-w %s'", path, file, path)
		}
		if path == filepath.Dir(path) {
			return nil
		}
		path = filepath.Dir(path)
	}
}
