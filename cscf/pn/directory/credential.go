package directory

import (
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/cbordec"
	"bellwether/media/mediaserver/kv"
)

// Credential returns that of the account's password. It is zero for a user who is no subscriber.
func (a Account) Credential() (c state.Credential) {
	r := cbordec.NewReader(a.Password)
	for range r.Map() {
		r.Skip() // the algorithm
		for range r.Map() {
			r.Skip() // the user name
			c.AddHash(a.Since, string(r.Text()))
		}
	}
	return c
}

// KnownCredential returns the credential of a user; false if this PN has no records that would tell.
func (dir *Directory) KnownCredential(aor string) (state.Credential, bool) {
	records, err := dir.Owned(aor)
	known := err == nil && dir.peers.Ring.Complete()
	if err != nil {
		records, known = dir.CopyOf(aor)
	}
	c := ReadAccount(aor, records).Credential()
	return c, known || !c.IsZero()
}

// WatchRevocations has fn called when this PN, as the owner of a user, has stored a change that
// revokes the password. It must precede Load, and fn must not block.
func (dir *Directory) WatchRevocations(fn func(aor string)) { dir.revoked = append(dir.revoked, fn) }

// endsHolder reports whether changes remove a user, or give its identity to the next holder.
func endsHolder(changes []kv.Record) bool {
	return slices.ContainsFunc(changes, func(r kv.Record) bool { return isNamed(r.Name, formerName) && r.Value != nil })
}

// revocation reports whether changes revoke the password of a user whom this PN owns. It returns them
// with the deletion of the contacts that a replaced password has registered, and its fingerprints. A
// contact that the owner lacks now is passed over later, for its Credential.
func (dir *Directory) revocation(key string, changes []kv.Record) (_ []kv.Record, revokes bool) {
	ends := endsHolder(changes)
	if !ends && !slices.ContainsFunc(changes, func(r kv.Record) bool { return IsPassword(r.Name) }) {
		return changes, false
	}
	records, _ := dir.Owned(key) // the write fails alike
	old := ReadAccount(key, records)
	i := slices.IndexFunc(changes, func(r kv.Record) bool { return IsPassword(r.Name) && r.Value != nil })
	if ends && old.Password != nil && !old.OfCluster {
		last := formerValuesRecord(old, nil)
		others := slices.DeleteFunc(slices.Clone(changes), func(r kv.Record) bool { return r.Name == last.Name })
		return append(others, last), true
	}
	if ends || i < 0 {
		return changes, old.Password != nil
	}
	next := Account{Since: old.Since, Password: changes[i].Value}
	if !old.Credential().RevokedBy(next.Credential()) {
		return changes, false
	}
	contacts := deletions(records, func(name string) bool { return strings.HasPrefix(name, ContactPrefix) })
	if !old.OfCluster { // whose passwords no import at the ring changes
		changes = append(slices.Clip(changes), formerValuesRecord(old, next.Password))
	}
	return slices.Concat(changes, contacts), true
}
