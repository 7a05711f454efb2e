package state

import (
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cbordec"
)

// MergeBatches makes one batch of the commands of several, in order.
func MergeBatches(batches [][]byte) ([]byte, error) {
	var encoded [][]byte
	for _, b := range batches {
		var items []cbor.RawMessage
		if err := decMode.Unmarshal(b, &items); err != nil {
			return nil, fmt.Errorf("decode batch: %w", err)
		}
		for _, item := range items {
			encoded = append(encoded, item)
		}
	}
	return JoinBatch(encoded)
}

// decodeAssign reads the command of a first registration without reflection, since every
// process of the cluster decodes it. It reports false for any other input.
func decodeAssign(b []byte, c *Command) bool {
	r := cbordec.NewReader(b)
	key := func(want string) bool { return string(r.Text()) == want }
	ok := r.Map() == 3 && key("v")
	version := r.Uint()
	ok = ok && key("id")
	id := r.Text()
	ok = ok && key("assign") && r.Map() == 3 && key("h")
	hint := r.Uint()
	ok = ok && key("k")
	kind := r.Text()
	ok = ok && key("u")
	user := r.Text()
	if !ok || !r.Done() || version > Version || hint > math.MaxUint32 || !utf8.Valid(id) || !utf8.Valid(kind) || !utf8.Valid(user) {
		return false
	}
	c.V, c.RequestID = int(version), string(id)
	c.Assign = &Assign{Kind: Kind(kind), User: string(user), Hint: GroupID(hint)}
	return true
}
