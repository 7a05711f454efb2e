package state

import (
	"encoding/binary"
	"encoding/hex"
	"iter"
	"strings"
)

// kept is a subscriber as a State holds it: all of it in one string, a quarter of
// what its parts would take. What is read of it shares its memory.
//
//	parts:1 [name former] since [impi] [realm] count identities [HA1] [short HA1] [K:16 OPc:16 AMF:2 offset]
//
// Numbers are varints, texts and keys have their length in front, and an identity
// is its set, doubled, with 1 for a barred one, and its URI. An HA1 is [MD5:16]
// [SHA-256:32].
type kept string

// The parts of a kept subscriber.
const (
	hasMD5 = 1 << iota
	hasSHA256
	hasAKA
	impiInURI   // the IMPI is what follows sip: in the first identity
	realmInIMPI // the realm is what follows @ in the IMPI
	hasShortMD5
	hasShortSHA256
	hasName // or a former holder
)

const sipScheme = "sip:"

// keep encodes a valid subscriber.
func keep(s Subscriber) kept {
	parts := byte(0)
	for i, alg := range algorithms {
		if s.HA1[alg.name] != "" {
			parts |= hasMD5 << i
		}
		if s.ShortHA1[alg.name] != "" {
			parts |= hasShortMD5 << i
		}
	}
	return keepWith(s, parts, appendHA1(appendHA1(make([]byte, 0, maxHashBytes), s.HA1), s.ShortHA1))
}

// maxHashBytes is the size of all hashes of a subscriber.
const maxHashBytes = 2 * (16 + 32)

// keepWith is keep for a subscriber whose hashes are given in binary, with their parts.
func keepWith(s Subscriber, parts byte, hashes []byte) kept {
	if len(s.Identities) > 0 && strings.HasPrefix(s.Identities[0].URI, sipScheme) && s.Identities[0].URI[len(sipScheme):] == s.IMPI {
		parts |= impiInURI
	}
	if s.Realm != "" && strings.HasSuffix(s.IMPI, "@"+s.Realm) && strings.Count(s.IMPI, "@") == 1 {
		parts |= realmInIMPI
	}
	if s.AKA != nil {
		parts |= hasAKA
	}
	b := append(make([]byte, 0, 256), parts)
	if s.hasName() || s.hasFormer() {
		b[0] |= hasName
		b = binary.AppendUvarint(appendText(b, s.Name), uint64(s.Former))
	}
	b = binary.AppendUvarint(b, s.Since)
	if parts&impiInURI == 0 {
		b = appendText(b, s.IMPI)
	}
	if parts&realmInIMPI == 0 {
		b = appendText(b, s.Realm)
	}
	b = binary.AppendUvarint(b, uint64(len(s.Identities)))
	for _, id := range s.Identities {
		set := uint64(id.Set) << 1
		if id.Barred {
			set |= 1
		}
		b = appendText(binary.AppendUvarint(b, set), id.URI)
	}
	b = append(b, hashes...)
	if a := s.AKA; a != nil {
		b = append(appendText(appendText(b, string(a.K)), string(a.OPc)), a.AMF[:]...)
		b = binary.AppendVarint(b, a.Offset)
	}
	return kept(b)
}

func appendHA1(b []byte, h HA1) []byte {
	for _, alg := range algorithms {
		b = must(hex.AppendDecode(b, []byte(h[alg.name])))
	}
	return b
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// reader takes a kept subscriber apart.
type reader struct{ left string }

func (r *reader) take(n int) string {
	s := r.left[:n]
	r.left = r.left[n:]
	return s
}

func (r *reader) number() (n uint64) {
	for shift := 0; ; shift += 7 {
		c := r.take(1)[0]
		n |= uint64(c&0x7f) << shift
		if c < 0x80 {
			return n
		}
	}
}

func (r *reader) text() string { return r.take(int(r.number())) }

// hashes is an HA1 in binary, in the order of algorithms.
type hashes [len(algorithms)]string

// hashes reads the hashes that parts announces; md5 is the bit of the first algorithm.
func (r *reader) hashes(parts, md5 byte) (h hashes) {
	for i, alg := range algorithms {
		if parts&(md5<<i) != 0 {
			h[i] = r.take(alg.size)
		}
	}
	return h
}

func (r *reader) ha1(parts, md5 byte) (h HA1) {
	for i, hash := range r.hashes(parts, md5) {
		if hash == "" {
			continue
		}
		if h == nil {
			h = make(HA1, len(algorithms))
		}
		h[algorithms[i].name] = hex.EncodeToString([]byte(hash))
	}
	return h
}

// subscriber is the whole subscriber. secrets is false where those are not asked
// for, which saves most of the time.
func (k kept) subscriber(secrets bool) Subscriber {
	s, parts, r := k.split(nil)
	if secrets {
		s.HA1, s.ShortHA1, s.AKA = r.ha1(parts, hasMD5), r.ha1(parts, hasShortMD5), r.aka(parts)
	}
	return s
}

// name is Subscriber.Name, and "" for nobody.
func (k kept) name() string {
	if k == "" || k[0]&hasName == 0 {
		return ""
	}
	r := reader{string(k[1:])}
	return r.text()
}

// schemes is Subscriber.Schemes. The first three parts have the bits of the schemes.
func (k kept) schemes() Schemes {
	short := k[0] & (hasShortMD5 | hasShortSHA256) / hasShortMD5
	return Schemes(k[0]|short) & allSchemes
}

// split returns the subscriber without secrets, and a reader of the secrets. It reuses the memory of ids.
func (k kept) split(ids []Identity) (s Subscriber, parts byte, r reader) {
	r = reader{string(k)}
	parts = r.take(1)[0]
	if parts&hasName != 0 {
		s.Name, s.Former = r.text(), Holder(r.number())
	}
	s.Since = r.number()
	if parts&impiInURI == 0 {
		s.IMPI = r.text()
	}
	if parts&realmInIMPI == 0 {
		s.Realm = r.text()
	}
	n := int(r.number())
	if cap(ids) < n {
		ids = make([]Identity, n)
	}
	s.Identities = ids[:n]
	for i := range s.Identities {
		set := r.number()
		s.Identities[i] = Identity{Set: int(set >> 1), Barred: set&1 != 0, URI: r.text()}
	}
	if parts&impiInURI != 0 {
		s.IMPI = s.Identities[0].URI[len(sipScheme):]
	}
	if parts&realmInIMPI != 0 {
		s.Realm = s.IMPI[strings.IndexByte(s.IMPI, '@')+1:]
	}
	return s, parts, r
}

func (r *reader) aka(parts byte) *AKA {
	if parts&hasAKA == 0 {
		return nil
	}
	a := &AKA{K: Secret(r.text()), OPc: Secret(r.text())}
	copy(a.AMF[:], r.take(2))
	n := r.number()
	a.Offset = int64(n>>1) ^ -int64(n&1) // zigzag, as binary.AppendVarint writes it
	return a
}

// subscriber returns the subscriber with that private identity.
func (c *change) subscriber(impi string) (s Subscriber, ok bool) {
	k, ok := c.subscribers.get(impi)
	if ok {
		s = k.subscriber(true)
	}
	return s, ok
}

// keep puts a subscriber in the place of the one before, and returns it as it is
// kept.
func (c *change) keep(sub Subscriber) Subscriber {
	k := keep(sub)
	own := k.subscriber(false)
	c.subscribers.put(own.IMPI, k)
	return own
}

func subscribers[K any](of iter.Seq2[K, kept]) iter.Seq2[K, Subscriber] {
	return func(yield func(K, Subscriber) bool) {
		for key, k := range of {
			if !yield(key, k.subscriber(true)) {
				return
			}
		}
	}
}
