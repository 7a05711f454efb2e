package chord

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
)

// bits is m, the size of an identifier.
const bits = 8 * sha1.Size

// ID is a point on the circle.
type ID [sha1.Size]byte

// Hash returns the identifier of a key.
func Hash(key string) ID { return sha1.Sum([]byte(key)) }

func (a ID) String() string { return hex.EncodeToString(a[:]) }

// Compare orders identifiers as numbers.
func (a ID) Compare(b ID) int { return bytes.Compare(a[:], b[:]) }

// Between reports whether x lies in the open arc (a, b). (a, a) is the circle without a.
func (x ID) Between(a, b ID) bool {
	if a.Compare(b) < 0 {
		return a.Compare(x) < 0 && x.Compare(b) < 0
	}
	return a.Compare(x) < 0 || x.Compare(b) < 0
}

// In reports whether x lies in the arc (a, b]. (a, a] is the whole circle.
func (x ID) In(a, b ID) bool { return x == b || x.Between(a, b) }

// Plus returns a + 2^exponent, the start of a finger.
func (a ID) Plus(exponent int) ID {
	for i, carry := len(a)-1-exponent/8, 1<<(exponent%8); i >= 0 && carry > 0; i-- {
		carry += int(a[i])
		a[i], carry = byte(carry), carry>>8
	}
	return a
}

// Peer names a member of the ring by its address, as host:port.
type Peer string

// maxPeer is the longest name of a peer, in bytes: that of a host, with a port.
const maxPeer = 253 + 6

// VNode is a virtual node: one of a peer's places on the circle. The zero value is none.
type VNode struct {
	ID    ID
	Peer  Peer
	Index uint8
}

// NewVNode returns a virtual node of a peer. Its ID is the hash of "host:port#index".
func NewVNode(p Peer, index uint8) VNode {
	return VNode{Hash(string(p) + "#" + strconv.Itoa(int(index))), p, index}
}

// IsZero reports whether v is none.
func (v VNode) IsZero() bool { return v.Peer == "" }

func (v VNode) String() string { return fmt.Sprint(v.Peer, "#", v.Index) }

// MarshalBinary leaves out the ID, so a peer cannot choose its places.
func (v VNode) MarshalBinary() ([]byte, error) { return append([]byte{v.Index}, v.Peer...), nil }

// UnmarshalBinary reads what MarshalBinary wrote.
func (v *VNode) UnmarshalBinary(b []byte) error {
	if len(b) < 2 || len(b) > 1+maxPeer {
		return errors.New("read a virtual node: its address is empty or too long")
	}
	*v = NewVNode(Peer(b[1:]), b[0])
	return nil
}
