package calls

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[Half](t, "call-half.cbor", cbor.Marshal)
	cbortest.Released[state.CallRecordStatus](t, "call-record-status.cbor", cbor.Marshal)
}
