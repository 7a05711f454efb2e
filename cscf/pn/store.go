package pn

import (
	"context"
	"errors"
	"slices"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// errAlone refuses a change of a password in a copy: the owner could not know of it, and would refuse the right one.
var errAlone = errors.New("this PN does not reach the ring now; change the subscriber at another PN, or later")

// Get is that of kv.Store, for any key of the ring.
func (p *PN) Get(ctx context.Context, key string) ([]kv.Record, error) {
	r, _, err := p.askOwner(ctx, query{Op: getOp, Key: key})
	return r.Records, err
}

// Put is that of kv.Store.
func (p *PN) Put(ctx context.Context, key string, records ...kv.Record) error {
	_, _, err := p.askOwner(ctx, query{Op: putOp, Key: key, Records: records})
	return err
}

// get returns the records of a key that this PN owns, or serves alone.
func (p *PN) get(key string) ([]kv.Record, error) {
	stored, err := p.stored(key)
	return plain(stored), err
}

// stored is get with the versions of the records.
func (p *PN) stored(key string) ([]chord.Record, error) {
	stored, err := p.ofAllHolders(key)
	return visible(key, stored), err
}

// ofAllHolders is stored for the records as they are on disk.
func (p *PN) ofAllHolders(key string) ([]chord.Record, error) {
	stored, err := p.ring.Get(key)
	if errors.Is(err, chord.ErrNotOwner) && p.servesAlone(key) {
		return p.ring.Copy(key).Records, nil
	}
	return stored, err
}

// copyOf is get for what this PN has of any key, and reports whether it is a keeper of that.
func (p *PN) copyOf(key string) (records []kv.Record, kept bool) {
	c := p.ring.Copy(key)
	return plain(visible(key, c.Records)), c.Kept
}

// write changes records of a key that this PN owns, or serves alone; see overlay.Overlay.Put.
// It modifies records.
func (p *PN) write(key string, records []chord.Record, done func(error)) {
	if isUserKey(key) {
		records = heldBy(holdersOf(p.ring.Copy(key).Records).present, records)
	}
	p.writeStored(key, records, done)
}

// writeStored is write for the names as they are on disk.
func (p *PN) writeStored(key string, records []chord.Record, done func(error)) {
	p.ring.Put(key, records, func(err error) {
		switch {
		case !errors.Is(err, chord.ErrNotOwner) || !p.servesAlone(key):
			done(err)
		case slices.ContainsFunc(records, func(r chord.Record) bool { return isNamed(r.Name, passwordName) }):
			done(errAlone)
		default:
			p.ring.PutCopy(key, records, done)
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

// put changes records of a key that this PN owns, or serves alone.
func (p *PN) put(ctx context.Context, key string, records []kv.Record) error {
	return p.commit(ctx, key, p.withServices(key, records), p.write)
}

// commit waits for a write, and tells those who follow the records.
func (p *PN) commit(ctx context.Context, key string, records []kv.Record, write func(string, []chord.Record, func(error))) error {
	changes := make([]chord.Record, len(records))
	for i, r := range records {
		changes[i] = chord.Record{Name: r.Name, Value: r.Value, TTL: r.TTL}
	}
	stored := make(chan error, 1)
	write(key, changes, func(err error) { stored <- err })
	select {
	case err := <-stored:
		p.mailboxChanged(key, records)
		p.mailer.Written(records)
		p.directory.note(key, records)
		if slices.ContainsFunc(records, isForEveryPN) {
			if all, errGet := p.get(key); errGet == nil {
				_ = p.shareAttendant(ctx, key, all) // the next audit repeats it
			}
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
