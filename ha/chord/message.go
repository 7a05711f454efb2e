package chord

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Type says what a message is. Its values are on the wire; a node ignores one that it
// does not know.
type Type uint8

// The types, with the fields that they use beside Src and Dst.
const (
	// The ring.
	MsgQuery     Type = 1 + iota // Seq
	MsgState                     // Seq, Node: the predecessor, List: the successors
	MsgBusy                      // Seq; a MsgStabilize follows
	MsgNotify                    // Src may be the predecessor of Dst
	MsgStabilize                 // the successor of Dst has changed; Node, if any, was its predecessor
	MsgPing                      // answered only by MsgNotMember
	MsgNotMember                 // Src is not in the ring

	// These travel towards Key, with Final and Path.
	MsgLookup   // Origin, Seq; from a keeper, the Digest of its copy
	MsgHandOver // Origin, Seq, Records, Offers: for the owner to store
	MsgMerge    // Node, whose ID is Key: for the node before Key to query

	MsgFound // Seq, Path, and Digest if that was asked; Src is the owner

	// The records.
	MsgStore  // Seq, Records, Offers
	MsgStored // Seq of a MsgStore or a MsgBatch, Incomplete
	MsgSync   // Seq, Digest and LargeDigest of the arc (Key, End], Replica, Filling, Incomplete
	MsgSynced // Seq, Match, LargeMatch, Incomplete; the batches of a different arc came before

	// The peers.
	MsgProbe // to a peer that was down
	MsgAlive
	MsgLeave

	MsgPayload // Payload, for the application; a Node only notes that the sender is up

	// The tiers.
	MsgAttach   // Seq, which changes when the sender has lost an attachment; Lasting
	MsgAttached // Peers and Down: the super nodes; no Peers: refused; Lasting
	MsgDetach
	MsgLoad    // travels towards Key, with Origin, Overload, Candidate, Joining
	MsgPromote // Overload; from the coordinator to a super node, and from that to its candidate

	// The copying of arcs.
	MsgBatch   // Seq, Records, Offers
	MsgFetch   // Seq, Offers
	MsgFetched // Seq; the batches with the records came before

	MsgCopy     // Records of one key, from its owner to a keeper
	MsgAskTotal // Seq; from a keeper
	MsgTotal    // Seq, Digest of the keys that From serves and To keeps
)

// Message goes from one peer to another. Its CBOR keys are on the wire.
type Message struct {
	From Peer `cbor:"-"` // as the link has authenticated it
	To   Peer `cbor:"-"`
	// Durable has the shell hold the message until the Changes so far are on disk, and set
	// Incomplete if that fails.
	Durable bool `cbor:"-"`

	Type    Type     `cbor:"1,keyasint"`
	Src     VNode    `cbor:"2,keyasint,omitzero"` // of From
	Dst     VNode    `cbor:"3,keyasint,omitzero"` // of To; none: any
	Seq     uint64   `cbor:"4,keyasint,omitzero"`
	Key     ID       `cbor:"5,keyasint,omitzero"`
	Node    VNode    `cbor:"6,keyasint,omitzero"`
	List    []VNode  `cbor:"7,keyasint,omitempty"`
	Origin  Peer     `cbor:"8,keyasint,omitzero"`
	Final   bool     `cbor:"9,keyasint,omitzero"`   // Dst should be the owner
	Path    []VNode  `cbor:"10,keyasint,omitempty"` // the hops so far
	Records []Record `cbor:"11,keyasint,omitempty"`
	Digest  uint64   `cbor:"12,keyasint,omitzero"`
	Replica bool     `cbor:"13,keyasint,omitzero"` // To is to keep the arc
	Match   bool     `cbor:"14,keyasint,omitzero"`
	End     ID       `cbor:"15,keyasint,omitzero"`
	Payload []byte   `cbor:"16,keyasint,omitempty"`

	Ordinary  bool     `cbor:"17,keyasint,omitzero"` // From is an ordinary node
	Joining   bool     `cbor:"18,keyasint,omitzero"` // Origin is, or in a MsgLoad a node attached to Origin
	Peers     []Peer   `cbor:"19,keyasint,omitempty"`
	Down      []Peer   `cbor:"20,keyasint,omitempty"`
	Overload  Overload `cbor:"21,keyasint,omitzero"`
	Candidate bool     `cbor:"22,keyasint,omitzero"` // Origin has an ordinary node to promote

	Offers      []Offer `cbor:"23,keyasint,omitempty"`
	LargeDigest uint64  `cbor:"24,keyasint,omitzero"`
	LargeMatch  bool    `cbor:"25,keyasint,omitzero"`
	Filling     bool    `cbor:"26,keyasint,omitzero"` // Src waits to serve the arc
	Incomplete  bool    `cbor:"27,keyasint,omitzero"` // From has records yet to fetch or to write

	Lasting bool `cbor:"28,keyasint,omitzero"` // the attachment is seldom renewed, and the super node tells of changes
}

// size returns about how many bytes the records and offers take.
func (m Message) size() (size int) {
	for _, r := range m.Records {
		size += r.size() + recordOverhead
	}
	for _, o := range m.Offers {
		size += len(o.Key) + len(o.Name) + recordOverhead
	}
	return size
}

// valid reports whether a peer that follows the protocol could have sent the records and offers.
func (m Message) valid() bool {
	return !slices.ContainsFunc(m.Records, func(r Record) bool { return !r.valid() }) &&
		!slices.ContainsFunc(m.Offers, func(o Offer) bool { return !Record{Key: o.Key, Name: o.Name, Version: o.Version}.valid() })
}

// Offer names a version of a large record. Its CBOR keys are on the wire.
type Offer struct {
	Key     string `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint,omitzero"`
	Version uint64 `cbor:"3,keyasint"`
	Sum     uint64 `cbor:"4,keyasint"`
}

// after orders the versions of a record alike at all peers.
func (o Offer) after(old Offer) bool {
	return cmp.Or(cmp.Compare(o.Version, old.Version), cmp.Compare(o.Sum, old.Sum)) > 0
}

// Record is one value under a key, such as one contact of a user. The records of a key
// have one owner. Its times are relative, so the peers' clocks need not agree.
type Record struct {
	Key   string        `cbor:"1,keyasint"`
	Name  string        `cbor:"2,keyasint,omitzero"`
	Value []byte        `cbor:"3,keyasint,omitempty"` // not to be modified; empty: deleted
	TTL   time.Duration `cbor:"4,keyasint,omitzero"`  // 0: for ever

	// Set by Put.
	Version uint64 `cbor:"5,keyasint"`
	// Retain is how long the record is kept to outlast the versions before it; 0: for ever.
	Retain time.Duration `cbor:"6,keyasint,omitzero"`
}

// MaxRecord is the size in bytes of the largest record: key, name and value.
const MaxRecord = 64 << 10

// MaxName is the size in bytes of the longest key, and of the longest name.
const MaxName = 1024

const (
	// maxSmall is the size in bytes of the longest value that is copied with its arc.
	maxSmall = 4 << 10
	// maxKey is the most bytes that the records of a key take, with recordOverhead for each.
	maxKey         = 256 << 10
	recordOverhead = 64
	// A key of more than nearlyFull bytes keeps only the latest keptDeletions bytes of its deletions.
	nearlyFull    = maxKey * 3 / 4
	keptDeletions = maxKey / 4
)

func (r Record) large() bool { return len(r.Value) > maxSmall }

func (r Record) size() int { return len(r.Key) + len(r.Name) + len(r.Value) }

func (r Record) valid() bool {
	return r.size() <= MaxRecord && len(r.Key) <= MaxName && len(r.Name) <= MaxName && r.TTL >= 0 && r.Retain >= 0 &&
		r.Version <= math.MaxInt64
}
