package directory

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// succession ends the holder of an identity, if it has one. Its CBOR keys are on the wire.
type succession struct {
	Next *uint64 `cbor:"1,keyasint,omitempty"` // the Since of the next holder; nil: there is none
}

// changes returns what a succession stores, given the stored records of its key.
func (s succession) changes(key string, stored []chord.Record, now time.Time) (changes []kv.Record) {
	h, shown := holdersOf(stored), plain(visible(key, slices.Clone(stored)))
	ending := h.rivals
	if h.present != vacant && (h.present != 0 || ReadAccount(key, shown).Password != nil) {
		ending = append(ending, h.present)
	}
	for _, since := range ending {
		if s.Next == nil || *s.Next != since {
			changes = append(changes, formerRecord(since, voicemail.Read(nil, key, shown).ID))
		}
	}
	if s.Next != nil && slices.Contains(h.ended, *s.Next) { // it is restored
		changes = append(changes, kv.Record{Name: heldName(formerName, *s.Next)})
	}
	if s.Next != nil && *s.Next != 0 {
		added, _ := cbor.Marshal(now.UnixMicro()) // a number always encodes
		changes = append(changes, kv.Record{Name: heldName(holderName, *s.Next), Value: added})
	}
	return changes
}

// succeed has the owner of a user make a succession, and store some records with it.
func (dir *Directory) succeed(ctx context.Context, aor string, s succession, records ...kv.Record) error {
	if s.Next == nil {
		dir.markInternalTargets() // while they still name this holder
	}
	if s.Next != nil && *s.Next == 0 {
		if err := dir.vacate(ctx, aor); err != nil {
			return err
		}
	}
	body, _ := cbor.Marshal(s) // its types always encode
	_, _, err := dir.peers.AskOwner(ctx, peers.Query{Op: peers.SuccessionOp, Key: aor, Records: records, Body: body})
	return err
}

// RemovedSince reports whether this PN has stored the removal of a subscriber of some state. That
// ends the user's calls, and comes before State shows it.
func (dir *Directory) RemovedSince(st *state.State, aor string) bool {
	l := listingIn(st, aor)
	return l.Subscriber && slices.Contains(holdersOf(dir.peers.Ring.Copy(aor).Records).ended, l.Since)
}

// answerSuccession answers a successionOp.
func (dir *Directory) answerSuccession(ctx context.Context, q peers.Query) error {
	var s succession
	if err := peers.Decoding.Unmarshal(q.Body, &s); err != nil {
		return err
	}
	stored, err := dir.ofAllHolders(q.Key)
	other := s.Next != nil && *s.Next != listingIn(dir.State(), q.Key).Since
	if h := holdersOf(stored); err == nil && other && h.present == 0 && len(h.ended) == 0 && !dir.peers.Ring.Complete() {
		err = dir.checkVacant(q.Key)
	}
	if err == nil {
		err = dir.put(ctx, q.Key, append(s.changes(q.Key, stored, time.Now()), q.Records...), listing{})
	}
	if err != nil {
		return err
	}
	return dir.dropLeftovers(ctx, q.Key)
}

// dropLeftovers deletes what other holders than the present one have left under a key that this PN
// owns, and sets their mailboxes aside.
func (dir *Directory) dropLeftovers(ctx context.Context, key string) error {
	stored, err := dir.ofAllHolders(key)
	if err != nil || !isUserKey(key) {
		return err
	}
	h := holdersOf(stored)
	var changes []kv.Record
	for since, records := range h.leftovers(stored) {
		var former storedFormer
		r, _ := kv.Find(plain(stored), heldName(formerName, since))
		_ = peers.Decoding.Unmarshal(r.Value, &former) // none, or a damaged one, names no mailbox
		box := voicemail.Read(dir, key, records)
		box.ID = cmp.Or(box.ID, former.Mailbox)
		if err := box.CopyAside(ctx); err != nil {
			return err
		}
		if slices.Contains(h.rivals, since) {
			changes = append(changes, formerRecord(since, box.ID), rivalRecord(since, records))
		}
		for _, r := range records {
			changes = append(changes, kv.Record{Name: heldName(r.Name, since)})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return dir.commit(ctx, key, changes, ringRecords(changes), listing{})
}

// checkVacant fails for an identity that the directory lists, and whose owner lacks its records in an incomplete ring.
func (dir *Directory) checkVacant(aor string) error {
	if listingIn(dir.State(), aor).Subscriber {
		return api.Errorf(api.Unavailable, "%s is a subscriber, but is stored at PNs that are not reached now", numberIn(aor)).
			Advise("use a PN of the user's site, or try again when 'bellwether status' shows the ring whole")
	}
	return nil
}
