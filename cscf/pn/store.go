package pn

import (
	"context"
	"errors"
	"fmt"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

// maxStoredWithAudio bounds the audio in records, until every PN knows files. It leaves room in a
// journal for registrations, and for the records of two PNs that fail.
const maxStoredWithAudio = 256 << 20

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
	stored, err := p.ring.Get(key)
	if errors.Is(err, chord.ErrNotOwner) {
		if c := p.ring.Copy(key); servesAlone(c) {
			stored, err = c.Records, nil
		}
	}
	return plain(stored), err
}

// servesAlone reports whether this PN stands in for the owner of a key.
func servesAlone(c chord.Copy) bool { return c.Kept && c.CutOff }

// write changes records of a key that this PN owns, or serves alone; see overlay.Overlay.Put.
func (p *PN) write(key string, records []chord.Record, done func(error)) {
	p.ring.Put(key, records, func(err error) {
		if errors.Is(err, chord.ErrNotOwner) && servesAlone(p.ring.Copy(key)) {
			p.ring.PutCopy(key, records, done)
		} else {
			done(err)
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
	records = p.withServices(key, records)
	changes := make([]chord.Record, len(records))
	for i, r := range records {
		if r.Value != nil && filestore.InMemory(key) && p.cfg.Stored != nil && p.cfg.Stored() > maxStoredWithAudio {
			return fmt.Errorf("the PN has %d MB of records, and accepts no more audio until every PN is upgraded", maxStoredWithAudio>>20)
		}
		changes[i] = chord.Record{Name: r.Name, Value: r.Value, TTL: r.TTL}
	}
	stored := make(chan error, 1)
	p.write(key, changes, func(err error) { stored <- err })
	select {
	case err := <-stored:
		p.mailboxChanged(key, records)
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
