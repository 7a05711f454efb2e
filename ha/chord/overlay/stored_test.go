package overlay

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/ha/chord"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[chord.Change](t, "record.cbor", cbor.Marshal)
	cbortest.Released[[]chord.Peer](t, "peers.cbor", cbor.Marshal)
}
