package pcscf

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[association](t, "security-association.cbor", cbor.Marshal)
}
