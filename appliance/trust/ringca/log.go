// Package ringca says who belongs to a P2P-SIP ring: its CA, the PNs that hold the CA's key,
// its tokens, and the PNs that have been removed. docs/guides/ring-security.md has the
// operator's view.
//
// It opens no socket and no file, and reads no clock. Its values never change: a change
// returns a new one.
//
// Invariants:
//   - All that PNs tell each other is statements that the CA has signed. Statements are only
//     added, and their order does not matter, so no PN can undo one.
//   - A revoked token keeps only the PNs that the revoking holder knew of. So a holder that is
//     cut off cannot admit a removed machine beyond the heal.
//   - A CA is trusted only when it is made here, or by a token. No statement brings one.
//   - Only a token's expiry depends on a clock: the holder's.
//
// Failure modes: whoever has a CA's key is in control until that CA is replaced. Without a
// holder no PN joins and none is removed, and the ring serves as before.
package ringca

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"bellwether/ha/chord"
)

const (
	// The statements of a CA fit into one message between PNs. Beyond maxAdmitting, in bytes,
	// it admits no more PNs, which leaves room for removals.
	maxLog       = 900 << 10
	maxAdmitting = 600 << 10
)

// ErrFull means that a CA has made too many statements.
var ErrFull = errors.New("the CA's list of PNs and tokens is full; replace the CA")

// Key is the public key of a CA, a PN or a token.
type Key [ed25519.PublicKeySize]byte

func publicOf(key ed25519.PrivateKey) Key { return Key(key.Public().(ed25519.PublicKey)) }

// ID names a token's key for people.
func (k Key) ID() string { return fmt.Sprintf("%x", k[:6]) }

// sign returns a value in CBOR behind its signature, which is good for one use only.
func sign(key ed25519.PrivateKey, use string, value any) []byte {
	body, _ := cbor.Marshal(value) // its types always encode
	return append(ed25519.Sign(key, signable(use, body)), body...)
}

func signable(use string, body []byte) []byte {
	return append([]byte("bellwether ring "+use+"\x00"), body...)
}

// peek decodes what sign has returned, which is not to be believed yet.
func peek(signed []byte, value any) bool {
	return len(signed) > ed25519.SignatureSize && cbor.Unmarshal(signed[ed25519.SignatureSize:], value) == nil
}

func (k Key) signed(use string, signed []byte) bool {
	const n = ed25519.SignatureSize
	return len(signed) > n && ed25519.Verify(k[:], signable(use, signed[n:]), signed[:n])
}

// Member is a PN that has been given a certificate. Its CBOR keys are stored, like all in a statement.
type Member struct {
	Peer     chord.Peer `cbor:"1,keyasint"`
	Key      Key        `cbor:"2,keyasint"`
	Token    string     `cbor:"3,keyasint,omitzero"` // the ID; "": it held the CA's key
	Admitted int64      `cbor:"4,keyasint"`          // in Unix seconds
}

// Invitation is what the PNs know of a token.
type Invitation struct {
	Key     Key   `cbor:"1,keyasint"`
	Created int64 `cbor:"2,keyasint"`
	Expires int64 `cbor:"3,keyasint"`
}

// holding names a holder, or with an even Change takes it off. The highest Change counts.
type holding struct {
	Key    Key    `cbor:"1,keyasint"`
	Change uint32 `cbor:"2,keyasint"`
}

type statement struct {
	Member   *Member      `cbor:"1,keyasint,omitempty"`
	Token    *Invitation  `cbor:"2,keyasint,omitempty"`
	Holders  []holding    `cbor:"3,keyasint,omitempty"`
	Removed  []Key        `cbor:"4,keyasint,omitempty"`
	Gone     []chord.Peer `cbor:"5,keyasint,omitempty"` // the addresses of removed PNs
	Revoked  []string     `cbor:"6,keyasint,omitempty"` // IDs of tokens
	Kept     []Key        `cbor:"7,keyasint,omitempty"` // the PNs that those have admitted
	Finished bool         `cbor:"8,keyasint,omitzero"`  // no earlier CA is trusted
	Number   uint64       `cbor:"9,keyasint,omitzero"`  // see Keyring.Hold
}

// Log is the statements of one CA, and what follows from them.
type Log struct {
	CA       Key
	Sum      [sha256.Size]byte // is equal for equal statements
	Members  []Member          // the oldest first; also those that are no longer valid
	Tokens   []Invitation      // the oldest first
	Finished bool
	Number   uint64

	signed  [][]byte // sorted
	size    int
	holders map[Key]uint32
	removed map[Key]bool
	gone    map[chord.Peer]bool
	kept    map[string][]Key // by revoked token
}

// Statements returns what Merge takes at another PN.
func (l *Log) Statements() [][]byte { return l.signed }

// merge adds the statements that the CA has signed, and returns l if none is new.
func (l *Log) merge(statements [][]byte) (*Log, error) {
	all, size := slices.Clone(l.signed), l.size
	for _, s := range statements {
		if at, known := slices.BinarySearchFunc(all, s, bytes.Compare); !known {
			if !l.CA.signed("statement", s) || !peek(s, new(statement)) {
				return l, errors.New("a statement is not signed by the CA")
			}
			if all, size = slices.Insert(all, at, s), size+len(s); size > maxLog {
				return l, ErrFull
			}
		}
	}
	if size == l.size {
		return l, nil
	}
	next := &Log{
		CA: l.CA, Sum: sha256.Sum256(slices.Concat(all...)), signed: all, size: size,
		holders: map[Key]uint32{}, removed: map[Key]bool{}, gone: map[chord.Peer]bool{}, kept: map[string][]Key{},
	}
	for _, signed := range all {
		var s statement
		peek(signed, &s)
		next.apply(s)
	}
	slices.SortStableFunc(next.Members, func(a, b Member) int { return cmp.Compare(a.Admitted, b.Admitted) })
	slices.SortStableFunc(next.Tokens, func(a, b Invitation) int { return cmp.Compare(a.Created, b.Created) })
	return next, nil
}

func (l *Log) apply(s statement) {
	if s.Member != nil {
		l.Members = append(l.Members, *s.Member)
	}
	if s.Token != nil {
		l.Tokens = append(l.Tokens, *s.Token)
	}
	for _, h := range s.Holders {
		l.holders[h.Key] = max(l.holders[h.Key], h.Change)
	}
	for _, key := range s.Removed {
		l.removed[key] = true
	}
	for _, peer := range s.Gone {
		l.gone[peer] = true
	}
	for _, id := range s.Revoked {
		if kept, revoked := l.kept[id]; revoked { // by two holders, each on its own
			l.kept[id] = slices.DeleteFunc(kept, func(k Key) bool { return !slices.Contains(s.Kept, k) })
		} else {
			l.kept[id] = slices.Clone(s.Kept)
		}
	}
	l.Finished, l.Number = l.Finished || s.Finished, max(l.Number, s.Number)
}

// Revoked reports whether the token of an ID is revoked.
func (l *Log) Revoked(id string) bool {
	_, revoked := l.kept[id]
	return revoked
}

// Valid reports whether a certificate of the CA still counts.
func (l *Log) Valid(m Member) bool {
	return !l.removed[m.Key] && (!l.Revoked(m.Token) || slices.Contains(l.kept[m.Token], m.Key))
}

// member returns the valid member that has a key.
func (l *Log) member(key Key) (Member, bool) {
	for _, m := range slices.Backward(l.Members) {
		if m.Key == key && l.Valid(m) {
			return m, true
		}
	}
	return Member{}, false
}

// Has reports whether a PN of an address has a valid certificate.
func (l *Log) Has(peer chord.Peer) bool {
	return slices.ContainsFunc(l.Members, func(m Member) bool { return m.Peer == peer && l.Valid(m) })
}

// Former returns the valid members at an address, but for the one with the key that is there now
// and those that have got another address since.
func (l *Log) Former(peer chord.Peer, present Key) (all []Member) {
	for _, m := range l.Members {
		if latest, valid := l.member(m.Key); valid && latest == m && m.Peer == peer && m.Key != present {
			all = append(all, m)
		}
	}
	return all
}

// Holds reports whether the PN of a key is named as a holder.
func (l *Log) Holds(key Key) bool {
	if l.holders[key]%2 == 0 {
		return false
	}
	_, ok := l.member(key)
	return ok
}

// Holders returns their addresses, sorted.
func (l *Log) Holders() []chord.Peer {
	found := map[chord.Peer]bool{}
	for key := range l.holders {
		if m, _ := l.member(key); l.Holds(key) {
			found[m.Peer] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// Exposed reports whether a PN that is locked out has ever been named as a holder.
func (l *Log) Exposed() bool {
	for key := range l.holders {
		if _, ok := l.member(key); !ok {
			return true
		}
	}
	return false
}

// revocation returns the statement that revokes tokens.
func (l *Log) revocation(ids []string) statement {
	s := statement{Revoked: ids}
	for _, m := range l.Members {
		if slices.Contains(ids, m.Token) && l.Valid(m) {
			s.Kept = append(s.Kept, m.Key)
		}
	}
	return s
}
