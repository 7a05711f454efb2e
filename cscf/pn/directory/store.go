package directory

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// errAlone refuses a change of a password in a copy: the owner could not know of it, and would refuse the right one.
var errAlone = errors.New("this PN does not reach the ring now; change the subscriber at another PN, or later")

// Get is that of kv.Store, for any key of the ring.
func (dir *Directory) Get(ctx context.Context, key string) ([]kv.Record, error) {
	r, _, err := dir.peers.AskOwner(ctx, peers.Query{Op: peers.GetOp, Key: key})
	return r.Records, err
}

// Put is that of kv.Store.
func (dir *Directory) Put(ctx context.Context, key string, records ...kv.Record) error {
	q := peers.Query{Op: peers.PutOp, Key: key, Records: records}
	if slices.ContainsFunc(records, func(r kv.Record) bool { return isNamed(r.Name, displayNameName) || isNamed(r.Name, siteName) }) {
		q.Body, _ = cbor.Marshal(dir.listed(key)) // its types always encode
	}
	_, _, err := dir.peers.AskOwner(ctx, q)
	return err
}

// Owned returns the records of a key that this PN owns, or serves alone.
func (dir *Directory) Owned(key string) ([]kv.Record, error) {
	stored, err := dir.Stored(key)
	return plain(stored), err
}

// Stored is get with the versions of the records.
func (dir *Directory) Stored(key string) ([]chord.Record, error) {
	stored, err := dir.ofAllHolders(key)
	return visible(key, stored), err
}

// ofAllHolders is stored for the records as they are on disk.
func (dir *Directory) ofAllHolders(key string) ([]chord.Record, error) {
	stored, err := dir.peers.Ring.Get(key)
	if errors.Is(err, chord.ErrNotOwner) && dir.peers.ServesAlone(key) {
		return dir.peers.Ring.Copy(key).Records, nil
	}
	return stored, err
}

// CopyOf is get for what this PN has of any key, and reports whether it is a keeper of that.
func (dir *Directory) CopyOf(key string) (records []kv.Record, kept bool) {
	c := dir.peers.Ring.Copy(key)
	return plain(visible(key, c.Records)), c.Kept
}

// Write changes records of a key that this PN owns, or serves alone; see overlay.Overlay.Put.
// It modifies records.
func (dir *Directory) Write(key string, records []chord.Record, done func(error)) {
	dir.writeStored(key, dir.ofPresentHolder(key, records), listing{}, done)
}

// ofPresentHolder gives records the names that they have on disk.
func (dir *Directory) ofPresentHolder(key string, records []chord.Record) []chord.Record {
	if !isUserKey(key) {
		return records
	}
	return heldBy(holdersOf(dir.peers.Ring.Copy(key).Records).present, records)
}

// writeStored is write for the names as they are on disk. shown is the listing at the PN where an
// operator has made the change; the zero value stands for this PN's.
func (dir *Directory) writeStored(key string, records []chord.Record, shown listing, done func(error)) {
	if slices.ContainsFunc(records, func(r chord.Record) bool { return kindOf(key, r.Name) != nil }) {
		dir.editing.Lock()
		defer dir.editing.Unlock()
		defer dir.conflicts.Store(nil)
		records = append(records, dir.editsWith(key, records, shown)...)
	}
	dir.peers.Ring.Put(key, records, func(err error) {
		switch {
		case !errors.Is(err, chord.ErrNotOwner) || !dir.peers.ServesAlone(key):
			done(err)
		case slices.ContainsFunc(records, func(r chord.Record) bool { return isNamed(r.Name, passwordName) }):
			done(errAlone)
		default:
			dir.peers.Ring.PutCopy(key, records, done)
		}
	})
}

func plain(stored []chord.Record) []kv.Record {
	records := make([]kv.Record, len(stored))
	for i, r := range stored {
		records[i] = kv.Record{Name: r.Name, Value: r.Value, TTL: r.TTL}
	}
	return records
}

func ringRecords(records []kv.Record) []chord.Record {
	changes := make([]chord.Record, len(records))
	for i, r := range records {
		changes[i] = chord.Record{Name: r.Name, Value: r.Value, TTL: r.TTL}
	}
	return changes
}

// put changes records of a key that this PN owns, or serves alone. shown is that of writeStored.
func (dir *Directory) put(ctx context.Context, key string, records []kv.Record, shown listing) error {
	records, revokes := dir.revocation(key, dir.withServices(key, records))
	records = dir.withFormerName(key, records)
	err := dir.commit(ctx, key, records, dir.ofPresentHolder(key, ringRecords(records)), shown)
	if revokes && err == nil {
		for _, fn := range dir.revoked {
			fn(key)
		}
	}
	return err
}

// commit waits until the changes that store some records are written, and tells those who follow the records.
func (dir *Directory) commit(ctx context.Context, key string, records []kv.Record, changes []chord.Record, shown listing) error {
	stored := make(chan error, 1)
	dir.writeStored(key, changes, shown, func(err error) { stored <- err })
	select {
	case err := <-stored:
		dir.cfg.Written(key, records)
		dir.unlisted.note(key, records)
		if slices.ContainsFunc(records, isForEveryPN) {
			if all, errGet := dir.Owned(key); errGet == nil {
				_ = dir.shareAttendant(ctx, key, all) // the next audit repeats it
			}
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Authoritative reports whether an account's password, or its lack of one, is the ring's.
// The records may have come since the account was read.
func (dir *Directory) Authoritative(a Account) bool {
	if !dir.peers.Ring.Complete() {
		return false
	}
	records, err := dir.peers.Ring.Get(a.AOR)
	return err == nil && bytes.Equal(ReadAccount(a.AOR, plain(visible(a.AOR, records))).Password, a.Password)
}

// KnownAccount returns what this PN has of a user, as the owner or in a copy.
func (dir *Directory) KnownAccount(aor string) Account {
	records, err := dir.Owned(aor)
	if err != nil {
		records, _ = dir.CopyOf(aor)
	}
	return ReadAccount(aor, records)
}

// IsNoSubscriber is false while the ring cannot tell: the user may be in a branch that is cut off.
func (dir *Directory) IsNoSubscriber(aor string) bool {
	ctx, cancel := context.WithTimeout(dir.ctx, watchedTimeout)
	defer cancel()
	records, err := dir.Get(ctx, aor)
	return err == nil && ReadAccount(aor, records).Password == nil && dir.peers.Ring.Complete()
}

// watchedTimeout is how long a SUBSCRIBE waits to learn whether the watched user exists.
const watchedTimeout = 2 * time.Second

// ReachablePN returns the PN of a user's first phone that is at one that is up, or "".
func (dir *Directory) ReachablePN(a Account) chord.Peer {
	for _, c := range a.Contacts {
		if pn := flowtoken.Read(c.Path[0]).PN; !dir.peers.Unreachable(string(pn)) {
			return pn
		}
	}
	return ""
}

// HasReachablePhone is false if the owner of a user does not tell.
func (dir *Directory) HasReachablePhone(ctx context.Context, aor string) bool {
	records, _ := dir.Get(ctx, aor)
	return dir.ReachablePN(ReadAccount(aor, records)) != ""
}
