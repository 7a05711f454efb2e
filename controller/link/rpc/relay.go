package rpc

import (
	"fmt"
	"slices"
)

// How an encoded PairMsg begins (RFC 8949, section 3.1): the head of a map of fewer than
// 24 pairs, then the lowest key.
const (
	smallMapFirst, smallMapLast = 0xa1, 0xb7
	keyTo, keyFrom              = 1, 2
)

// RelayPair returns the To of an encoded PairMsg, and the message with from as its From
// in place of that. The other fields are checked to be well-formed, and not decoded. A
// From that the sender wrote has no effect: of two equal keys Decode takes the first.
func RelayPair(payload []byte, from string) (to string, relayed []byte, err error) {
	if len(payload) < 2 || payload[0] < smallMapFirst || payload[0] > smallMapLast || payload[1] != keyTo {
		return "", nil, fmt.Errorf("relay a pair's message: %w: no recipient", ErrPayload)
	}
	rest, err := dec.UnmarshalFirst(payload[2:], &to)
	if err == nil {
		err = dec.Wellformed(payload)
	}
	if err != nil {
		return "", nil, fmt.Errorf("relay a pair's message: %w: %w", ErrPayload, err)
	}
	return to, slices.Concat([]byte{payload[0], keyFrom}, Encode(from), rest), nil
}
