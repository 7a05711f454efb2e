package ringca

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hpke"
	"errors"
	"fmt"
	"slices"
	"time"

	"bellwether/ha/chord"
)

// ErrNoCA means that a PN has no CA but the derived CA, or has lost its keyring.
var ErrNoCA = errors.New("this PN has no CA of the ring's own; make one with bellwether pn ca replace, or install the ring's with bellwether pn ca install")

// NeedHolder returns an error that says where to go, unless this PN has the CA's key.
func (k *Keyring) NeedHolder() error {
	switch holders := k.Log().Holders(); {
	case k.Holder():
		return nil
	case !k.HasCA():
		return ErrNoCA
	case len(holders) == 0:
		return errors.New("no PN holds the CA's key; make a new CA with bellwether pn ca replace")
	default:
		return fmt.Errorf("this PN does not hold the CA's key; run this at %s, or if no holder is left, bellwether pn ca replace", list(holders))
	}
}

// state adds a statement, at a holder.
func (k *Keyring) state(s statement) (*Keyring, error) {
	if err := k.NeedHolder(); err != nil {
		return k, err
	}
	if (s.Member != nil || s.Token != nil) && k.Log().size > maxAdmitting {
		return k, ErrFull
	}
	return k.Merge(k.Log().CA, [][]byte{sign(k.cas[0].key, "statement", s)})
}

// Hold makes this PN a holder of the CA of a seed, with a certificate for its address. If the
// CA is new, the earlier ones are trusted until Finish. A nil seed makes a random CA. The
// number is for a caller that counts its CAs.
func (k *Keyring) Hold(seed []byte, number uint64, now time.Time) (*Keyring, error) {
	a := authority{key: newKey()}
	if seed != nil {
		a.key = ed25519.NewKeyFromSeed(seed)
	}
	a.log = &Log{CA: publicOf(a.key)}
	earlier := k.cas
	if k.Log().CA == a.log.CA {
		if a.log, earlier = k.Log(), k.cas[1:]; k.Holder() && k.Certified() {
			return k, nil
		} else if a.log.removed[k.Key()] {
			return k, ErrRemoved
		}
	}
	self := Member{Peer: k.pn.Peer, Key: k.Key(), Admitted: now.Unix()}
	s := statement{Member: &self, Number: number, Holders: []holding{{self.Key, a.log.holders[self.Key] | 1}}}
	var err error
	if a.log, err = a.log.merge([][]byte{sign(a.key, "statement", s)}); err != nil {
		return k, err
	}
	a.certificate = certify(a.key, k.pn.Domain, self)
	return k.with(func(next *Keyring) { next.cas = append([]authority{a}, earlier...) }), nil
}

// Finish ends the trust in all earlier CAs.
func (k *Keyring) Finish() (*Keyring, error) { return k.state(statement{Finished: true}) }

// Invite returns a new token, of which only CA and the secret are set.
func (k *Keyring) Invite(now time.Time, good time.Duration) (*Keyring, Token, error) {
	key := newKey()
	next, err := k.state(statement{Token: &Invitation{publicOf(key), now.Unix(), now.Add(good).Unix()}})
	return next, Token{CA: k.Log().CA, key: key}, err
}

// Revoke revokes the token of an ID. The PNs that it has admitted stay, as far as this PN knows of them.
func (k *Keyring) Revoke(id string) (*Keyring, error) {
	switch log := k.Log(); {
	case !k.Holder() || log.Revoked(id):
		return k, k.NeedHolder()
	case !slices.ContainsFunc(log.Tokens, func(t Invitation) bool { return t.Key.ID() == id }):
		return k, errors.New("the ring has no such token; see bellwether pn token --list")
	default:
		return k.state(log.revocation([]string{id}))
	}
}

// Remove locks out the PNs that have had an address. It revokes every token, since any may be
// on their disks; expired ones too, since another holder's clock may be behind.
func (k *Keyring) Remove(peer chord.Peer) (*Keyring, error) {
	if peer == k.pn.Peer {
		return k, errors.New("a PN cannot remove itself; use bellwether pn leave, or remove it at another holder")
	}
	s := k.tokenRevocation()
	s.Gone = []chord.Peer{peer}
	for _, a := range k.cas {
		for _, m := range a.log.Members {
			if m.Peer == peer && m.Key != k.Key() { // which may have had that address
				s.Removed = append(s.Removed, m.Key)
			}
		}
	}
	if k.Holder() && s.Removed == nil && !k.derived {
		return k, fmt.Errorf("this PN knows of no certificate for %.100q; see bellwether pn ca show", peer)
	}
	return k.state(s)
}

// RemoveFormer is Remove for all but the PN that has the address now, with a key.
func (k *Keyring) RemoveFormer(peer chord.Peer, present Key) (*Keyring, error) {
	if k.Holder() && k.Log().Former(peer, present) == nil {
		return k, fmt.Errorf("no other machine has a certificate for %.100q; see bellwether pn ca show", peer)
	}
	s := k.tokenRevocation()
	for _, m := range k.Log().Former(peer, present) {
		s.Removed = append(s.Removed, m.Key)
	}
	return k.state(s)
}

// tokenRevocation returns the statement that revokes every token.
func (k *Keyring) tokenRevocation() statement {
	var ids []string
	for _, t := range k.Log().Tokens {
		if !k.Log().Revoked(t.Key.ID()) {
			ids = append(ids, t.Key.ID())
		}
	}
	return k.Log().revocation(ids)
}

// AddHolder names the PN of an address and a key as a holder. It then asks for the CA's key.
func (k *Keyring) AddHolder(peer chord.Peer, key Key) (*Keyring, error) {
	if m, ok := k.Log().member(key); k.Holder() && (!ok || m.Peer != peer) {
		return k, fmt.Errorf("%s has no certificate of this CA; run bellwether pn ca install there", peer)
	}
	return k.state(statement{Holders: []holding{{key, k.Log().holders[key] | 1}}})
}

// RemoveHolder takes a holder off, which deletes the CA's key when it hears of that.
func (k *Keyring) RemoveHolder(peer chord.Peer) (*Keyring, error) {
	var s statement
	log := k.Log()
	for _, m := range log.Members {
		if m.Peer == peer && log.Holds(m.Key) {
			s.Holders = append(s.Holders, holding{m.Key, log.holders[m.Key] + 1})
		}
	}
	if k.Holder() && s.Holders == nil {
		return k, fmt.Errorf("%.100q is not a holder; see bellwether pn ca show", peer)
	}
	return k.state(s)
}

// keyRequest asks for the CA's key. A PN's name in a query proves nothing while an earlier CA
// is trusted, so the request is signed, and the answer encrypted (RFC 9180).
type keyRequest struct {
	Member    Key    `cbor:"1,keyasint"`
	Recipient []byte `cbor:"2,keyasint"`
}

var keyKEM = hpke.DHKEM(ecdh.X25519())

// RequestKey returns what GiveKey answers, and what puts that answer into a keyring.
func (k *Keyring) RequestKey() (request []byte, take func(*Keyring, []byte) (*Keyring, error)) {
	private, _ := keyKEM.GenerateKey() // never fails
	return sign(k.key, "key request", keyRequest{k.Key(), private.PublicKey().Bytes()}), func(k *Keyring, answer []byte) (*Keyring, error) {
		seed, _ := hpke.Open(private, hpke.HKDFSHA256(), hpke.AES256GCM(), nil, answer) // nil is no seed
		key := keyOf(k.Log().CA, seed)
		if key == nil {
			return k, errors.New("the answer is not the CA's key")
		}
		return k.with(func(next *Keyring) { next.cas[0].key = key }), nil
	}
}

// GiveKey returns the CA's key for a PN that is named as a holder.
func (k *Keyring) GiveKey(request []byte) ([]byte, error) {
	var r keyRequest
	if !k.Holder() || !peek(request, &r) || !r.Member.signed("key request", request) || !k.Log().Holds(r.Member) {
		return nil, errors.New("only a holder gives the CA's key, and only to a holder")
	}
	recipient, err := keyKEM.NewPublicKey(r.Recipient)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(recipient, hpke.HKDFSHA256(), hpke.AES256GCM(), nil, k.cas[0].key.Seed())
}

// Recertify gives a holder a certificate for its present address, unless it has one.
func (k *Keyring) Recertify(now time.Time) (*Keyring, error) {
	if !k.Holder() {
		return k, nil
	}
	return k.Hold(k.cas[0].key.Seed(), 0, now)
}
