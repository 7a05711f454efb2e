package backup

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"filippo.io/age"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/state"
)

// Key opens all backups of a cluster, whichever node made them. It is the passphrase of
// their parts, which are files of age (age-encryption.org/v1).
type Key string

// workFactor is that of scrypt. A key of 256 random bits needs no stretching, and each
// recording would pay for it. Format 2 has maxWorkFactor.
const workFactor, maxWorkFactor = 1, 10

// KeyOf is that of a cluster.
func KeyOf(st *state.State) Key {
	mac := hmac.New(sha256.New, st.Secret())
	mac.Write([]byte("key of backups"))
	return Key("bwbackup1-" + hex.EncodeToString(mac.Sum(nil)))
}

// KeyFile is where a node has it for its operator to copy.
func KeyFile(dataDir string) string { return filepath.Join(dataDir, "backup.key") }

// ReadKey reads such a file.
func ReadKey(file string) (Key, error) {
	text, err := smallfile.Read(file)
	return Key(strings.TrimSpace(string(text))), err
}

// Save writes the file unless it is there.
func (k Key) Save(dataDir string) error {
	if there, _ := ReadKey(KeyFile(dataDir)); there == k {
		return nil
	}
	return durable.WriteFile(KeyFile(dataDir), []byte(k+"\n"), 0o600)
}

func (k Key) seal(to io.Writer, write func(io.Writer) error) error {
	r, err := age.NewScryptRecipient(string(k))
	if err != nil {
		return err
	}
	r.SetWorkFactor(workFactor)
	w, err := age.Encrypt(to, r)
	if err != nil {
		return err
	}
	return cmp.Or(write(w), w.Close())
}

func (k Key) open(from io.Reader) (io.Reader, error) {
	id, err := age.NewScryptIdentity(string(k))
	if err != nil {
		return nil, ErrKey
	}
	id.SetMaxWorkFactor(maxWorkFactor)
	r, err := age.Decrypt(from, id)
	if _, other := errors.AsType[*age.NoIdentityMatchError](err); other {
		return nil, ErrKey
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return r, nil
}
