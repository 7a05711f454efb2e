package ringca

import (
	"encoding/json"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[stored](t, "trust.json", json.Marshal)
	cbortest.Released[statement](t, "statement.cbor", cbor.Marshal)
}
