// Package pair is the protocol by which the server of a group keeps its
// standby up to date, and by which it knows what it may promise.
//
// It is pure: no sockets, goroutines, locks, clocks or disks. Package ha is
// the shell around it. It elects nobody: who serves is what the cluster state
// says.
//
// # Stream
//
// The server gives its standby one stream of numbered items a group: changes,
// the content of buckets that differ, and checks. The standby applies them in
// order and acknowledges cumulatively, so whatever of the stream is lost,
// repeated or reordered heals by going back (go-back-N). A check carries the
// digests of all buckets at its place in the stream; since the standby
// compares them at the same place, the answer says which buckets differ at no
// quiet point, while serving goes on. A stream begins with a check, sends the
// buckets that differ, each as it is when its turn comes, and checks again. So
// a resync sends what differs and no more, needs no frozen copy of everything
// and no tail that grows meanwhile; a bucket replaces what the standby held in
// it.
//
// Items stay with the server until they are acknowledged, up to RingBytes; a
// standby that comes back sooner goes on where it was. Beyond that, and when
// either process is another one than before, a new stream begins. The standby
// takes it only if it names the standby's present session, so messages of an
// earlier stream, however late, change nothing.
//
// # Promises
//
// A change is released (Sender.Release) when the disk has it and, unless the
// cluster state says for certain that the standby is out of sync, the standby
// too. A standby that is silent is first recorded as out of sync and only then
// done without; if that cannot be recorded nothing is released. Nothing needs
// to be recorded while nobody waits. Recording it costs the cluster a log entry,
// and what is promised until the standby is back has one copy only; so a pause
// of a busy machine shall not do: 200 ms of silence are allowed, which with the
// entry is less than half of what a phone waits before it repeats (T1, 500 ms),
// in time that this process was awake itself (Clock). Where the cluster has
// taken a group away from the partner's process, 50 ms are enough. A standby
// that is lost again and again joins after ever longer pauses. From the
// moment at which "in sync" is proposed nothing is released without the
// standby, whatever becomes of the proposal.
//
// # Failure modes
//
// A message that makes no sense is an error and changes nothing. A digest that
// differs while the standby counts as in sync takes it out of sync, is
// reported (Sender.Mismatches) and heals. Only the first one may differ if the
// process is the one that was found in sync (Sender.Held): the server has had
// changes since, which are promised to nobody yet. A standby that cannot store says so
// and counts as silent. A server that hears of a later epoch than its own
// releases nothing more.
package pair

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// Times and sizes of the protocol.
const (
	Heartbeat  = 50 * time.Millisecond  // between two messages to a peer, but see Pace
	Hasty      = 50 * time.Millisecond  // without progress while promises wait, until a standby whose process is known to be gone is given up
	Patience   = 200 * time.Millisecond // the same for one that is merely silent
	Recent     = 250 * time.Millisecond // without any message, until it may not join, and heartbeats are no longer left out
	Missed     = 550 * time.Millisecond // without any message, until it counts as not there
	Slowest    = 500 * time.Millisecond // that a promise waits, until a slow standby is given up
	Absent     = 3 * time.Second        // without any message or progress while nobody waits, until it is given up
	CheckEvery = 5 * time.Second        // between checks of a standby in sync

	MaxBatch    = 64 << 10 // bytes of items in one message, unless a single one is larger
	WindowBytes = 1 << 20  // bytes of items under way to a peer, about
	RingBytes   = 8 << 20  // bytes of changes that are kept for a standby to come back

	firstRetry = 20 * time.Millisecond  // until what is not acknowledged is sent again,
	perByte    = 100 * time.Nanosecond  // and this for each byte under way: sent too soon, it would only be in its own way
	lastRetry  = 200 * time.Millisecond // it doubles up to this
	fillAhead  = 256 << 10              // bytes of a resync that wait to be sent
	nearlyDone = 64 << 10               // bytes under way at which a standby may join
	settling   = 250 * time.Millisecond // after which the state copy is believed rather than our memory
	retryPause = 100 * time.Millisecond // between proposals that failed
	calm       = 10 * time.Second       // in sync, after which earlier losses are forgotten
	firstPause = time.Second            // before a standby that was lost twice may join
	lastPause  = 5 * time.Second        // it doubles up to this
)

// Buckets is into how many parts the keys of a group fall.
const Buckets = 256

// Bucket returns the bucket of a key. It is the same on every node.
func Bucket(key string) uint8 {
	h := uint32(2166136261) // FNV-1a
	for i := range len(key) {
		h = (h ^ uint32(key[i])) * 16777619
	}
	return uint8(h ^ h>>8 ^ h>>16 ^ h>>24)
}

// Digests are the sums over the records of each bucket.
type Digests [Buckets]uint64

// Differ returns in which buckets two digests differ.
func (d *Digests) Differ(o *Digests) Set {
	var s Set
	for i := range d {
		if d[i] != o[i] {
			s.add(uint8(i))
		}
	}
	return s
}

// Sum returns the summand of one record in its bucket's digest.
func Sum(key string, epoch uint64, expires int64, value []byte) uint64 {
	var buf [128]byte
	b := binary.BigEndian.AppendUint64(buf[:0], epoch)
	b = binary.BigEndian.AppendUint64(b, uint64(expires))
	b = binary.BigEndian.AppendUint32(b, uint32(len(key)))
	h := sha256.New()
	h.Write(append(b, key...))
	h.Write(value)
	return binary.BigEndian.Uint64(h.Sum(buf[:0]))
}

// Set is a set of buckets.
type Set [Buckets / 64]uint64

func (s *Set) add(b uint8)     { s[b/64] |= 1 << (b % 64) }
func (s *Set) remove(b uint8)  { s[b/64] &^= 1 << (b % 64) }
func (s Set) has(b uint8) bool { return s[b/64]&(1<<(b%64)) != 0 }
func (s Set) empty() bool      { return s == Set{} }

func (s *Set) addAll(o Set) {
	for i := range s {
		s[i] |= o[i]
	}
}

// Len returns how many buckets are in the set.
func (s Set) Len() int {
	n := 0
	for b := range Buckets {
		if s.has(uint8(b)) {
			n++
		}
	}
	return n
}

// Kind says what an item does.
type Kind uint8

// Kinds.
const (
	Put    Kind = iota + 1 // the record is now as given
	Delete                 // there is no record under the key
	Begin                  // what follows up to End is all that a bucket holds
	End
	Check // Value holds the digests of all buckets
)

// Urgent in a Put says that somebody waits for the standby alone, so its
// acknowledgement is not to be held back for others.
const Urgent = 1

// Item is one step of a stream.
type Item struct {
	Kind    Kind
	Bucket  uint8 // of Begin and End; of a Put 0 or Urgent
	Key     string
	Epoch   uint64
	Expires int64 // Unix nanoseconds; 0: never
	Value   []byte
}

// Record is what a bucket holds.
type Record struct {
	Key     string
	Epoch   uint64
	Expires int64
	Value   []byte
}

// Session is how a standby knows that a new stream is meant for it as it is
// now: the process, and a number that grows in it with every stream.
type Session struct {
	Instance uint64
	Count    uint32
}

// Data is a part of a stream, or none of it: then it says how far the server is.
type Data struct {
	Group  uint32
	Epoch  uint64
	Stream uint64  // 0: there is none yet
	For    Session // of the standby, when the stream began
	Prev   uint64  // number before the first item
	Last   uint64  // newest number
	Items  []Item
}

// Ack is where a standby is.
type Ack struct {
	Group   uint32
	Epoch   uint64
	Stream  uint64 // 0: none
	Session Session
	Pos     uint64 // up to here everything is applied
	Checked uint64 // number of the last check
	Differ  Set    // what it found
	Gap     bool   // something before what arrived is missing
	Refused bool   // its store takes no more

	Counting bool // it has taken one of this stream
	Fetch    bool // it is the server, and asks for the other copy
}

// Refusal says that the sender of a Data has been replaced.
type Refusal struct {
	Group uint32
	Epoch uint64 // the present one
}
