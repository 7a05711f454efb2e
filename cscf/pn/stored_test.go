package pn

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[subscription](t, "subscription.cbor", cbor.Marshal)
	cbortest.Released[storedAddresses](t, "trunk-addresses.cbor", cbor.Marshal)
}
