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
//	parts:1 since [impi] [realm] count identities [HA1] [short HA1] [K:16 OPc:16 AMF:2 offset]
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
)

const sipScheme = "sip:"

// keep encodes a valid subscriber.
func keep(s Subscriber) kept {
	parts := byte(0)
	if len(s.Identities) > 0 && s.Identities[0].URI == sipScheme+s.IMPI {
		parts |= impiInURI
	}
	if s.Realm != "" && strings.HasSuffix(s.IMPI, "@"+s.Realm) && strings.Count(s.IMPI, "@") == 1 {
		parts |= realmInIMPI
	}
	for i, alg := range algorithms {
		if s.HA1[alg.name] != "" {
			parts |= hasMD5 << i
		}
		if s.ShortHA1[alg.name] != "" {
			parts |= hasShortMD5 << i
		}
	}
	if s.AKA != nil {
		parts |= hasAKA
	}
	b := binary.AppendUvarint(append(make([]byte, 0, 256), parts), s.Since)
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
	b = appendHA1(appendHA1(b, s.HA1), s.ShortHA1)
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

// ha1 reads the hashes that parts announces; md5 is the bit of the first algorithm.
func (r *reader) ha1(parts, md5 byte) (h HA1) {
	for i, alg := range algorithms {
		if parts&(md5<<i) == 0 {
			continue
		}
		if h == nil {
			h = make(HA1, len(algorithms))
		}
		h[alg.name] = hex.EncodeToString([]byte(r.take(alg.size)))
	}
	return h
}

// subscriber is the whole subscriber. secrets is false where those are not asked
// for, which saves most of the time.
func (k kept) subscriber(secrets bool) (s Subscriber) {
	r := reader{string(k)}
	parts := r.take(1)[0]
	s.Since = r.number()
	if parts&impiInURI == 0 {
		s.IMPI = r.text()
	}
	if parts&realmInIMPI == 0 {
		s.Realm = r.text()
	}
	s.Identities = make([]Identity, r.number())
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
	if secrets {
		s.secrets(parts, &r)
	}
	return s
}

func (s *Subscriber) secrets(parts byte, r *reader) {
	s.HA1 = r.ha1(parts, hasMD5)
	s.ShortHA1 = r.ha1(parts, hasShortMD5)
	if parts&hasAKA == 0 {
		return
	}
	s.AKA = &AKA{K: Secret(r.text()), OPc: Secret(r.text())}
	copy(s.AKA.AMF[:], r.take(2))
	n := r.number()
	s.AKA.Offset = int64(n>>1) ^ -int64(n&1) // zigzag, as binary.AppendVarint writes it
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
