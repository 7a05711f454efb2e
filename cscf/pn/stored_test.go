package pn

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[storedContact](t, "contact.cbor", cbor.Marshal)
	cbortest.Released[subscription](t, "subscription.cbor", cbor.Marshal)
	cbortest.Released[Password](t, "password.cbor", cbor.Marshal)
}
