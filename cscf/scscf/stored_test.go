package scscf

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[pendingRegister](t, "third-party-register.cbor", cbor.Marshal)
}
