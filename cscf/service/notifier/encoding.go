package notifier

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/fxamacker/cbor/v2"
)

// Records and queries are CBOR. A header that is no UTF-8 must still load.
var (
	encoding, _ = cbor.EncOptions{Time: cbor.TimeRFC3339Nano}.EncMode()
	decoding, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()
)

func encode(v any) []byte {
	b, _ := encoding.Marshal(v) // the types of this package always encode
	return b
}

// digest returns 128 bits of a hash of values, in hex.
func digest(values ...any) string {
	sum := sha256.Sum256(encode(values))
	return hex.EncodeToString(sum[:16])
}
