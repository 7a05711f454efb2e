package state

import (
	"encoding/binary"
	"hash/fnv"
	"unicode"
	"unicode/utf8"
)

// HolderVersion is the first Version that has Subscriber.Name, Rename, PutSubscribers.Restore and Route.Holders.
const HolderVersion = 5

// MaxNameLength is the limit of a user's name, in characters.
const MaxNameLength = 64

// Holder tells a subscriber from all others, also from the earlier and later ones with the same
// IMPI or number. It lasts from the addition to the removal. The zero value is nobody.
type Holder uint64

// Holder returns that of a stored subscriber.
func (s Subscriber) Holder() Holder {
	if s.hasFormer() {
		return s.Former
	}
	h := fnv.New64a()
	_, _ = h.Write(append(binary.BigEndian.AppendUint64(make([]byte, 0, 64), s.Since), s.IMPI...)) // it cannot fail
	return Holder(max(h.Sum64(), 1))
}

// HolderOf returns the holder of a canonical identity.
func (s *State) HolderOf(identity string) Holder {
	impi, _ := valueAt(s.identities, identity)
	return s.HolderOfIMPI(impi)
}

// HolderOfIMPI returns the holder of a private identity. Each call asks, so it allocates nothing for a usual user.
func (s *State) HolderOfIMPI(impi string) Holder {
	k, ok := valueAt(s.subscribers, impi)
	if !ok {
		return 0
	}
	var ids [4]Identity
	sub, _, _ := k.split(ids[:0])
	return sub.Holder()
}

// NameOf returns the name of the holder of a canonical identity, or "".
func (s *State) NameOf(identity string) string {
	impi, _ := valueAt(s.identities, identity)
	k, _ := valueAt(s.subscribers, impi)
	return k.name()
}

// Rename sets the name of a subscriber, who may be an external one. "" removes it.
type Rename struct {
	IMPI string `cbor:"i"`
	Name string `cbor:"n,omitempty"`
}

func (r *Rename) validate() error {
	return firstError(checkText("IMPI", r.IMPI, maxName), CheckUserName(r.Name))
}

func (c *change) rename(r *Rename) Result {
	sub, ok := c.subscriber(r.IMPI)
	if !ok {
		return refused(NotFound, "subscriber %s is unknown", r.IMPI)
	}
	old := sub
	sub.Name = r.Name
	c.noteReplacement(old, sub)
	c.dropSubscriber(sub.IMPI)
	c.addSubscriber(sub)
	return Result{N: 1}
}

// CheckUserName accepts one line in any script, and "".
func CheckUserName(name string) error {
	if n := utf8.RuneCountInString(name); n > MaxNameLength {
		return invalid("the name has %d characters, more than %d", n, MaxNameLength)
	}
	for _, r := range name {
		// Persian and the Indic scripts need the joiners.
		if r == utf8.RuneError || !unicode.IsGraphic(r) && !unicode.Is(unicode.Join_Control, r) {
			return invalid("the name %q is not one line of text", name)
		}
	}
	return nil
}

func (s Subscriber) hasName() bool { return s.Name != "" }
