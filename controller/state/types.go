package state

import (
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Kind says what a worker does.
type Kind string

// The kinds of workers (TS 23.228 §4.6).
const (
	PCSCF Kind = "p-cscf"
	ICSCF Kind = "i-cscf"
	SCSCF Kind = "s-cscf"
)

// Kinds lists every kind in a fixed order.
var Kinds = KindsWith(0)

// Valid reports whether k is a known kind.
func (k Kind) Valid() bool { return k.Is(0) }

// GroupID names a group. Ids start at 1 and are never reused; 0 is no group.
type GroupID = uint32

// Node is one machine of the cluster.
type Node struct {
	Name        string     `cbor:"n" json:"name"`
	ClusterAddr string     `cbor:"c" json:"cluster_addr"`                 // host:port of the mesh
	Service     netip.Addr `cbor:"s" json:"service"`                      // public address of the node's groups, IPv4 or IPv6
	Service6    netip.Addr `cbor:"s6,omitempty" json:"service6,omitzero"` // second one, IPv6; Service is IPv4 then
	P           uint16     `cbor:"p" json:"p"`                            // entry port of the P-CSCF
	I           uint16     `cbor:"i" json:"i"`                            // of the I-CSCF
	S           uint16     `cbor:"sc" json:"s"`                           // of the S-CSCF
	Controller  bool       `cbor:"m" json:"controller"`
	Version     string     `cbor:"v" json:"version"`
	Domain      string     `cbor:"d,omitempty" json:"domain,omitempty"` // home network domain, one for the whole cluster
}

// Port returns the node's entry port for a kind, 0 for an unknown one.
func (n Node) Port(k Kind) uint16 {
	switch k {
	case PCSCF:
		return n.P
	case ICSCF:
		return n.I
	case SCSCF:
		return n.S
	}
	return 0
}

// Worker is one serving role on a node. Group is chosen by the state when the
// worker is first put, and is that worker's home group ever after, but see
// RemoveWorker.NewHome.
type Worker struct {
	ID    string  `cbor:"i" json:"id"`
	Kind  Kind    `cbor:"k" json:"kind"`
	Node  string  `cbor:"n" json:"node"`
	Group GroupID `cbor:"g" json:"group"`

	Services Services `cbor:"s,omitempty" json:"services,omitempty"` // that an I-CSCF is limited to; 0: none, it is for all

	Mode   Mode   `cbor:"m,omitempty" json:"mode,omitempty"` // set by SetMode only
	ModeBy string `cbor:"mb,omitempty" json:"mode_by,omitempty"`
	ModeAt int64  `cbor:"ma,omitempty" json:"mode_at,omitempty"` // Unix ms
}

// Group is the set of users (P, S) or calls (I) homed on one worker.
type Group struct {
	ID      GroupID `cbor:"i" json:"id"`
	Kind    Kind    `cbor:"k" json:"kind"`
	Home    string  `cbor:"h" json:"home"`              // worker id
	Serving string  `cbor:"s" json:"serving"`           // worker id, "" while nobody serves the group
	Partner string  `cbor:"p" json:"partner,omitempty"` // worker id, "" while the group has no partner
	Epoch   uint64  `cbor:"e" json:"epoch"`             // grows at each change of Serving
	Users   int     `cbor:"u" json:"users"`             // assignments that name the group

	Synced  bool   `cbor:"y,omitempty" json:"synced"`            // the standby holds all that was promised
	Changed int64  `cbor:"c,omitempty" json:"changed,omitempty"` // Unix ms of the last change of Serving
	Last    string `cbor:"l,omitempty" json:"last,omitempty"`    // while nobody serves the group: who did last
	SyncSeq uint64 `cbor:"q,omitempty" json:"-"`                 // grows with each SetSynced
	Process uint64 `cbor:"x,omitempty" json:"-"`                 // of the standby, that was found in sync; 0: not known
	SyncAt  int64  `cbor:"t,omitempty" json:"-"`                 // Unix ms of when that was; 0: not known
}

// HA1 holds digest secrets: "MD5" or "SHA-256" to H(A1) in lower-case hex
// (RFC 7616 §3.4.2). CBOR encodes it; printing, logging and JSON show only
// which algorithms are there.
type HA1 map[string]string

// String lists the algorithms, never the secrets.
func (h HA1) String() string {
	return "[" + strings.Join(slices.Sorted(maps.Keys(h)), " ") + "]"
}

// GoString is String, so that %#v shows no secret either.
func (h HA1) GoString() string { return h.String() }

// LogValue is String.
func (h HA1) LogValue() slog.Value { return slog.StringValue(h.String()) }

// MarshalJSON gives the sorted list of algorithms, never the secrets. JSON
// input stays an object of algorithm to hex, so hidden output that is fed back
// is an error, not a lost secret.
func (h HA1) MarshalJSON() ([]byte, error) {
	quoted := make([]string, 0, len(h))
	for _, alg := range slices.Sorted(maps.Keys(h)) {
		quoted = append(quoted, fmt.Sprintf("%q", alg))
	}
	return []byte("[" + strings.Join(quoted, ",") + "]"), nil
}

// Secret is key material that CBOR encodes and nothing prints.
type Secret []byte

const hidden = "(hidden)"

func (Secret) String() string               { return hidden }
func (Secret) GoString() string             { return hidden }
func (Secret) LogValue() slog.Value         { return slog.StringValue(hidden) }
func (Secret) MarshalJSON() ([]byte, error) { return []byte(`"` + hidden + `"`), nil }

// Format hides the secret from every verb, %x included.
func (Secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(hidden)) }
