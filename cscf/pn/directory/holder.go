package directory

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// What a user has belongs to one holder of the identity. The name of each such record ends with that
// holder's Since, and only the present holder's records are read. So what a former holder writes
// during a partition neither replaces a record of the next one, nor is taken for one.
//
// A user whom an earlier release has stored has the Since 0, which adds nothing to a name.
const (
	holderName      = "holder" // when the holder was added, in Unix microseconds
	formerName      = "former" // the holder has ended; a storedFormer
	rivalName       = "rival"  // the holder has lost to one who was added earlier; in words, until the conflict is settled
	displayNameName = "name"   // as text

	// vacant is the Since of nobody, once the holder 0 has ended. A ring group's mailbox has it.
	vacant = math.MaxUint64
	// formerLifetime is for the records of a holder that come after its end. The end of the holder 0 is kept for ever.
	formerLifetime = 180 * 24 * time.Hour
	sinceDigits    = 16
)

type storedFormer struct {
	Mailbox string `cbor:"1,keyasint,omitempty"` // its ID, for messages that come later
}

// heldName returns the name that a holder's record is stored under.
func heldName(name string, since uint64) string {
	if since == 0 {
		return name
	}
	return fmt.Sprintf("%s#%0*x", name, sinceDigits, since)
}

// cutHolder is the inverse of heldName.
func cutHolder(stored string) (name string, since uint64) {
	if i := len(stored) - sinceDigits - 1; i > 0 && stored[i] == '#' {
		if since, err := strconv.ParseUint(stored[i+1:], 16, 64); err == nil {
			return stored[:i], since
		}
	}
	return stored, 0
}

// isNamed reports whether a stored name is that of a record of any holder.
func isNamed(stored, name string) bool {
	base, _ := cutHolder(stored)
	return base == name
}

// isIdentifying reports whether a record says who a holder is. Its readers and writers use the stored name.
func isIdentifying(name string) bool {
	return name == holderName || name == passwordName || name == displayNameName || name == siteName
}

// isBelonging reports whether a record is read and written as that of the present holder.
func isBelonging(name string) bool {
	return name == servicesName || strings.HasPrefix(name, ContactPrefix) || strings.HasPrefix(name, voicemail.Prefix) || IsNotifierRecord(kv.Record{Name: name})
}

// holders is what the stored records of a user say of those who have had the identity.
type holders struct {
	present uint64
	rivals  []uint64 // were added on the other side of a partition, and later
	ended   []uint64
}

func holdersOf(stored []chord.Record) (h holders) {
	var added []chord.Record
	earlier := false // the holder 0 has a password
	for _, r := range stored {
		switch name, since := cutHolder(r.Name); {
		case name == formerName:
			h.ended = append(h.ended, since)
		case name == holderName:
			added = append(added, r)
		case r.Name == passwordName:
			earlier = true
		}
	}
	slices.SortStableFunc(added, func(a, b chord.Record) int { return cmp.Compare(addedAt(a), addedAt(b)) })
	for _, r := range added {
		if _, since := cutHolder(r.Name); !slices.Contains(h.ended, since) {
			h.rivals = append(h.rivals, since)
		}
	}
	switch zeroEnded := slices.Contains(h.ended, 0); {
	case earlier && !zeroEnded:
	case len(h.rivals) > 0:
		h.present, h.rivals = h.rivals[0], h.rivals[1:]
	case zeroEnded:
		h.present = vacant
	}
	return h
}

func addedAt(r chord.Record) (micros int64) {
	_ = peers.Decoding.Unmarshal(r.Value, &micros) // a damaged one is the first
	return micros
}

// visible returns the records of a key as their edits make them, and without those of other holders
// than the present one. It modifies stored.
func visible(key string, stored []chord.Record) []chord.Record {
	stored = withEdits(key, stored)
	if !isUserKey(key) {
		return stored
	}
	present, shown := holdersOf(stored).present, stored[:0]
	for _, r := range stored {
		name, since := cutHolder(r.Name)
		belonging := isBelonging(name)
		if name == formerName || name == rivalName || since != present && (belonging || isIdentifying(name)) {
			continue
		}
		if belonging {
			r.Name = name
		}
		shown = append(shown, r)
	}
	return shown
}

func isUserKey(key string) bool { return strings.HasPrefix(key, "sip:") && !voicemail.IsSetAside(key) }

// heldBy gives changes the names that they are stored under for a holder. It modifies them.
func heldBy(since uint64, changes []chord.Record) []chord.Record {
	for i, r := range changes {
		if isBelonging(r.Name) {
			changes[i].Name = heldName(r.Name, since)
		}
	}
	return changes
}

func formerRecord(since uint64, mailbox string) kv.Record {
	r := kv.Record{Name: heldName(formerName, since)}
	if r.Value, _ = cbor.Marshal(storedFormer{mailbox}); since != 0 { // its types always encode
		r.TTL = formerLifetime
	}
	return r
}

// nameRecord deletes the name "".
func nameRecord(since uint64, name string) kv.Record {
	return textRecord(heldName(displayNameName, since), name)
}

// isLeftover reports whether a stored record will not be read again. Its edits go with it.
func (h holders) isLeftover(stored string) bool {
	name, since := cutHolder(cmp.Or(editedName(stored), stored))
	// The records of an unknown holder may have come before the one that adds it.
	known := since == 0 || since == vacant || slices.Contains(h.ended, since) || slices.Contains(h.rivals, since)
	return since != h.present && known && (isBelonging(name) || isIdentifying(name))
}

// leftovers returns those records, by holder.
func (h holders) leftovers(stored []chord.Record) map[uint64][]kv.Record {
	left := map[uint64][]kv.Record{}
	for _, r := range plain(stored) {
		if h.isLeftover(r.Name) {
			name, since := cutHolder(r.Name)
			r.Name = name
			left[since] = append(left[since], r)
		}
	}
	return left
}
