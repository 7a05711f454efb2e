package call

import (
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[record](t, "call.cbor", encoding.Marshal)
}
