package rx

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[session](t, "session.cbor", cbor.Marshal)
}
