package state

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// CredentialVersion is the first Version whose workers read a Credential in a stored registration.
const CredentialVersion = 6

const fingerprintSize = 4

// Credential identifies the secrets of one holder: it has a fingerprint of the SIM's keys, and one
// of each hash of the password. A registration, a call and a subscription keep the Credential
// under which they began, and end when it is revoked. It must not leave the cluster or the ring,
// because a guessed password can be tested against it.
//
// The zero value has no secret, and is never revoked.
type Credential [(1 + 2*len(algorithms)) * fingerprintSize]byte

// fingerprint is never 0, which stands for no secret.
func fingerprint(since uint64, secret string) uint32 {
	return max(1, uint32(xxhash.Sum64String(secret)^since^since>>32))
}

func (c *Credential) slot(i int) []byte { return c[i*fingerprintSize : (i+1)*fingerprintSize] }

func (c *Credential) sim() uint32 { return binary.BigEndian.Uint32(c.slot(0)) }

func (c *Credential) hashes() (all [2 * len(algorithms)]uint32) {
	for i := range all {
		all[i] = binary.BigEndian.Uint32(c.slot(1 + i))
	}
	return all
}

// AddHash adds a hash of the password of the holder with a Since. It ignores "", and a fifth hash.
func (c *Credential) AddHash(since uint64, hash string) {
	hashes := c.hashes()
	if free := slices.Index(hashes[:], 0); free >= 0 && hash != "" {
		binary.BigEndian.PutUint32(c.slot(1+free), fingerprint(since, hash))
	}
}

// IsZero reports whether c has no secret.
func (c Credential) IsZero() bool { return c == Credential{} }

// RevokedBy reports whether the present Credential of a user lacks the password or the SIM of c.
// Passwords are the same if they have a hash in common. A further secret revokes nothing.
func (c Credential) RevokedBy(present Credential) bool {
	if c == present {
		return false
	}
	if c.sim() != 0 && c.sim() != present.sim() {
		return true
	}
	had, has := c.hashes(), present.hashes()
	if had[0] == 0 {
		return false
	}
	return !slices.ContainsFunc(had[:], func(hash uint32) bool { return hash != 0 && slices.Contains(has[:], hash) })
}

// Credential returns the one with which a subscriber may use a public identity, or for "" any.
// It is zero for a user who is unknown, barred, or of an outside HSS. It allocates nothing for a usual user.
func (s *State) Credential(impi, identity string) Credential {
	k, ok := valueAt(s.subscribers, impi)
	if !ok {
		return Credential{}
	}
	return k.credential(identity)
}

func (k kept) credential(identity string) (c Credential) {
	var ids [4]Identity
	sub, parts, r := k.split(ids[:0])
	barred := func(id Identity) bool { return id.Barred && id.URI == identity }
	if sub.Usable() == "" || slices.ContainsFunc(sub.Identities, barred) {
		return c
	}
	for _, md5 := range [...]byte{hasMD5, hasShortMD5} {
		for _, hash := range r.hashes(parts, md5) {
			c.AddHash(sub.Since, hash)
		}
	}
	if parts&hasAKA != 0 {
		keys := r.take(2 * (1 + akaKeySize)) // K and OPc, without the AMF and the sequence numbers
		binary.BigEndian.PutUint32(c.slot(0), fingerprint(sub.Since, keys))
	}
	return c
}

// RevokedSince returns the subscribers who have lost a Credential that they had in an earlier
// state, for any of their identities. Its cost is linear in the changes between the two states.
func (s *State) RevokedSince(before *State) (impis []string) {
	diffTrees(before.subscribers, s.subscribers, func(a, b kept) bool { return a == b }, func(impi string) bool {
		was, existed := valueAt(before.subscribers, impi)
		revoked := func(id Identity) bool { return was.credential(id.URI).RevokedBy(s.Credential(impi, id.URI)) }
		if existed && slices.ContainsFunc(was.subscriber(false).Identities, revoked) {
			impis = append(impis, impi)
		}
		return true
	})
	return impis
}
